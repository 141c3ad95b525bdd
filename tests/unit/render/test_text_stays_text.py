"""Users' text keeps its meaning in the files that other programs parse."""

import shlex
from dataclasses import replace

import pytest
import yaml

from etcd_component.model import Client, Monitor, Permission
from etcd_component.monitoring import units
from etcd_component.render.client_files import ClientBundle, config_files
from etcd_component.render.configuration import etcd_config
from etcd_component.shared.protocol.sections import join_sections, split_sections
from tests.unit.helpers.program.recording import cluster, node

ODD = ["no", "010", "1e3", "2024-01-02", "null", "a: b #c", "'\"\\", "$(id) `id` ${A}", "é !*&%i"]


@pytest.mark.parametrize("name", ["y", "n", "no", "1e3", "08", "0o17", "0x10", "1.5", "12", "null"])
def test_a_name_that_go_would_read_as_another_type_is_quoted(name):
    model = cluster(name=name)
    assert f"- '{name}'\n" in etcd_config(model, model.instances[0])


@pytest.mark.parametrize("text", [*ODD, "a\n--- unit\nb", "a\n\n---\nname: b"])
def test_an_option_stays_one_value_of_the_configuration(text):
    model = cluster(options={"cors": text})
    received = split_sections(join_sections({"etcd.yml": etcd_config(model, model.instances[0])}))
    assert yaml.safe_load(received.pop("etcd.yml"))["cors"] == text
    assert not received


@pytest.mark.parametrize("text", ODD)
def test_a_password_and_a_prefix_reach_clients_unchanged(text):
    client = Client("pg", "patroni", Permission("readwrite", "prefix", f"/pg/{text}/"))
    bundle = ClientBundle.for_client(client, cluster(), text, "", "", "")
    files = dict([*config_files(bundle), *config_files(replace(bundle, kind="vip-manager"))])
    patroni = yaml.safe_load(files["patroni.yml"])
    assert (patroni["scope"], patroni["etcd3"]["password"]) == (text, text)
    assert yaml.safe_load(files["vip-manager.yml"])["etcd-password"] == text
    assert f"ETCDCTL_PASSWORD={text}" in shlex.split(files["etcdctl.env"])


@pytest.mark.parametrize(
    ("path", "word"),
    [
        ("a", "-notifier.url=http://h/a"),
        ("a%20b", "-notifier.url=http://h/a%%20b"),
        ("${HOME}", '"-notifier.url=http://h/$${HOME}"'),
        ("a'b;", '"-notifier.url=http://h/a\'b;"'),
        ('a"b\\', '"-notifier.url=http://h/a\\"b\\\\"'),
    ],
)
def test_a_url_is_one_word_for_systemd(path, word):
    unit = units.alerts_unit(Monitor(node("10.10.10.20"), alertmanagers=(f"http://h/{path}",)))
    assert f"  {word}\nExecReload=" in unit
