"""vip-manager's former key names, its packages, and the edits that need its restart."""

import json
import re
import shutil

import pytest
import yaml

from etcd_component.guest.patroni import memory
from etcd_component.guest.programs import identity
from etcd_component.guest.system import systemd
from etcd_component.guest.vip_manager.vip_settings import DELIVERED
from etcd_component.shared.protocol.delivery import LOOK
from tests.support.instructions.vip_manager_files import (
    FORMER,
    SAMPLE,
    drop_in,
    without_named_lines,
)
from tests.unit.guest.database_server import connected

KEY, UNIT = "/pg/main/leader", "vip-manager.service"


@pytest.fixture
def bundle(etcd):
    return etcd.bundle("vip", "vip-manager", KEY)


@pytest.fixture
def former(etcd):
    return FORMER.format(key=KEY, url=f"https://{etcd.endpoint}", user="old", password="secret-1")


def installed(server, text, name="vip.yml", **environment):
    server.install(name, UNIT, **environment)
    return server.write(name, text)


@pytest.mark.parametrize("runs", [False, True])
@pytest.mark.parametrize("form", ["former", "capitals", "both"])
def test_each_setting_keeps_one_name(server, bundle, former, form, runs):
    ours = server.copy(bundle, "tls")
    capitals = re.sub(r"(?m)^[\w-]+:", lambda key: key[0].upper(), ours)
    text = {"former": former, "capitals": capitals + former, "both": former + ours}[form]
    file = installed(server, text + "iface: eth0\n")
    if runs:
        server.start()
    assert not server.visit(bundle, LOOK).programs[0].is_foreign
    assert connected(server.visit(bundle)).needs_restart == (runs and form == "former")
    assert server.load(file).keys() == {*DELIVERED, "iface"}
    assert "# of the first member" in file.read_text()


@pytest.mark.parametrize("has_both", [False, True])
@pytest.mark.parametrize("edit", [(KEY, "/pg/other/leader"), ("type: etcd", "type: consul")])
def test_former_names_tell_whose_it_is(server, bundle, former, edit, has_both):
    text = former.replace(*edit) + server.copy(bundle, "tls") * has_both
    file = installed(server, text)
    (program,) = server.visit(bundle).programs
    assert (program.is_foreign, file.read_text()) == (True, text)
    assert ("`endpoints` beside `dcs-endpoints`" in program.problem) == has_both


@pytest.mark.parametrize("text", ["", "# mine", "---\n", "dcs-type: etcd3\n", "\ufeffkey:\r\n"])
def test_a_file_without_a_connection_gets_one(server, bundle, text):
    installed(server, text)
    connected(server.visit(bundle))


def test_json_stays_json(server, bundle, former):
    file = installed(server, json.dumps(yaml.safe_load(former), indent=2), "vip.json")
    connected(server.visit(bundle))
    assert json.loads(file.read_text()).keys() == {*DELIVERED}


@pytest.mark.parametrize(
    ("name", "text", "cause"),
    [
        ("vip.toml", 'ip = "a"', "its suffix"),
        ("vip.yml", "ip: a\nip: b\n", "repeats a key in line 2"),
        ("vip.yml", "dcs-type: patroni\n", "needs no etcd"),
    ],
)
def test_a_refusal_names_its_cause(server, bundle, name, text, cause):
    file = installed(server, text, name)
    assert cause in server.visit(bundle).programs[0].problem
    assert file.read_text() == text


def test_no_key_is_added_beside_a_variable_with_its_former_name(server, etcd, bundle):
    file = installed(server, "ip: a\n", VIP_ENDPOINT=f"https://{etcd.endpoint}", VIP_KEY=KEY)
    assert "with `VIP_ENDPOINT` beside `dcs-endpoints`." in server.visit(bundle).error
    assert file.read_text() == "ip: a\n"
    del server.units[0].environment["VIP_ENDPOINT"]
    connected(server.visit(bundle))


@pytest.mark.parametrize("key", [KEY, "/service/pgcluster/leader"])
def test_upstreams_sample_stays_until_the_named_lines_are_gone(server, etcd, monkeypatch, key):
    file, bundle = installed(server, SAMPLE), etcd.bundle("vip", "vip-manager", key)
    with monkeypatch.context() as patch:
        patch.delattr(identity, "other_dcs_problem")  # It would connect to the sample's addresses.
        (program,) = server.visit(bundle).programs
    assert file.read_text() == SAMPLE
    file.write_text(without_named_lines(SAMPLE, program.problem))
    assert "http" not in file.read_text()
    connected(server.visit(bundle))


@pytest.mark.parametrize("is_set_up", [False, True])
def test_debians_unit_gets_a_drop_in(server, etcd, bundle, is_set_up):
    values = f"VIP_IP=192.0.2.1 VIP_KEY={KEY} VIP_ENDPOINT=https://{etcd.endpoint}" * is_set_up
    flags = "--ip=${VIP_IP} --trigger-key=${VIP_KEY} --dcs-endpoints=${VIP_ENDPOINT}"
    shown = f"Id={UNIT}\nEnvironment={values}\nUser={server.request(bundle).owner}\n"
    shown += f"ExecStart=argv[]=/usr/bin/vip-manager {flags} --etcd-password=secret-1\n"
    server.units = [systemd.parse_unit(shown)]
    (program,) = server.visit(bundle).programs
    assert (program.is_foreign, "--ip=192.0.2.1" in program.problem) == (not is_set_up, is_set_up)
    server.units = [
        systemd.parse_unit(shown + drop_in(program.problem).replace("t=/", "t=argv[]=/"))
    ]
    (program,) = server.visit(bundle).programs
    assert "`netmask`, `interface` to" in program.problem
    with (server.etc / program.config).open("a") as file:
        file.write("ip: 192.0.2.1\nnetmask: 24\ninterface: eth0\n")
    assert not connected(server.visit(bundle)).is_foreign


def test_an_unused_unit_beside_a_connected_one_is_not_reported(server, bundle):
    installed(server, "")
    server.units.append(
        systemd.parse_unit("Id=vip-manager@a.service\nExecStart=argv[]=vip-manager")
    )
    connected(server.visit(bundle))


def test_each_of_our_edits_needs_a_restart_and_no_other(server, bundle, former):
    file = installed(server, former)
    server.visit(bundle)
    server.start()
    file.write_text(file.read_text() + "interval: 500\n")
    assert not connected(server.visit(bundle)).needs_restart
    file.write_text(former)  # A playbook runs.
    server.start()
    assert server.visit(bundle).written == (str(file),)
    assert connected(server.visit(bundle)).needs_restart


def test_the_copy_of_release_0_7_still_tells_the_time_of_its_edit(server, bundle, former):
    installed(server, former)
    server.visit(bundle)
    shutil.rmtree(memory.DIRECTORY)
    server.start()
    server.write("vip.yml.before-etcd", former)
    assert connected(server.visit(bundle)).needs_restart
    server.start()
    assert not connected(server.visit(bundle)).needs_restart


@pytest.mark.parametrize("more", ["", "dcs-endpoints: [http://127.0.0.1:8008/]\n"])
def test_one_that_asks_patroni_needs_no_etcd_whatever_its_key(server, bundle, more):
    text = f"dcs-type: patroni\ntrigger-key: /leader\ntrigger-value: 200\n{more}"
    file = installed(server, text)
    (program,) = server.visit(bundle).programs
    assert "needs no etcd" in program.problem
    assert "trigger-key" not in program.problem
    assert file.read_text() == text


def test_typographic_quotes_in_the_interface_are_named(server, bundle):
    installed(server, "interface: \u201ceth0\u201d\n", VIP_INTERFACE="")
    assert "typographic quotes" in server.visit(bundle).programs[0].problem
