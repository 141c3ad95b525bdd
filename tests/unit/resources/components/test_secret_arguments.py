"""A secret is refused where the state would show it, as an argument and in the stack file."""

from functools import partial

import pulumi
import pytest
import yaml

from etcd_component import EtcdCluster, Monitor, MonitorArgs, load
from etcd_component.inventory.arguments.table import SHAPES
from etcd_component.inventory.exposed_secrets import in_settings, is_exposed
from etcd_component.resources.components import program as loading
from etcd_component.state.last_update import LastUpdate, parse
from etcd_component.state.values import as_secret
from tests.unit.helpers.program import recording
from tests.unit.helpers.program.real_run import as_in_a_real_run
from tests.unit.helpers.state.exported import export, stack_of
from tests.unit.resources.programs import ADDRESS, nodes, record, said, unknown

__all__ = ["said"]

TOKEN = "s3cr3t-t0ken"
URL = f"https://mirror.example.com/{{version}}/{{arch}}.tgz?token={TOKEN}"
NEW = stack_of(LastUpdate())
ADDRESSES = (ADDRESS, "10.10.10.11", "10.10.10.12")
secret = pulumi.Output.secret


def refusal(program, before=None, **options):
    made = recording.Recording()
    with pytest.raises(pulumi.RunError, match="would show it in plain text") as raised:
        record(program, before, recording=made, **options)
    assert TOKEN not in str(raised.value) + str(made.resources)
    return str(raised.value)


def state_of(program, **options):
    return parse(export(record(program), revealed=True, **options))


@pytest.mark.parametrize(
    ("place", "args"),
    [
        ("archive_url", lambda: nodes(ADDRESS, archive_url=secret(URL))),
        ("nodes[0].address", lambda: nodes(secret(f"{TOKEN}.example.com"))),
        ("cert_names[0]", lambda: nodes(ADDRESS, cert_names=[secret(f"{TOKEN}.example.com")])),
        ("ssh.user", lambda: nodes(ADDRESS, ssh={"user": secret(TOKEN)})),
        ("ssh", lambda: nodes(ADDRESS, ssh=secret({"user": TOKEN}))),
        ("args", lambda: secret(nodes(ADDRESS, archive_url=URL))),
    ],
)
@pytest.mark.parametrize("preview", [False, True])
def test_a_secret_that_the_state_would_show_is_refused(said, place, args, preview):
    text = refusal(lambda: EtcdCluster("etcd", args()), preview=preview)
    assert f"1. {place}: it is a secret" in text
    assert "pass it through `Output.unsecret`" in text
    assert TOKEN not in str(said)


def test_the_advice_ends_the_refusal_and_passwords_stay_encrypted():
    def program():
        args = secret(nodes(ADDRESS, archive_url=URL, root_password="hush-hush"))
        EtcdCluster("etcd", pulumi.Output.unsecret(args))

    visible = stack_of(state_of(program)).visible_text
    assert URL in visible
    assert "hush-hush" not in visible


def test_an_access_key_of_s3_may_be_a_secret_and_stays_one():
    def program():
        target = {"kind": "s3", "url": "https://s3.example.com", "bucket": "b"}
        target |= {"access_key": secret(TOKEN), "secret_key": secret("hush-hush")}
        backup = {"passphrase": False, "targets": {"far": target}}
        EtcdCluster("etcd", nodes(ADDRESS, backup=backup))

    visible = stack_of(state_of(program)).visible_text
    assert "https://s3.example.com" in visible
    assert TOKEN not in visible


def test_a_secret_of_the_monitor_is_refused():
    def program():
        cluster = EtcdCluster("etcd", nodes(ADDRESS))
        settings = {"host": "10.10.10.20", "runbook_url": secret(f"https://wiki/?{TOKEN}")}
        Monitor("monitor", MonitorArgs(settings, [cluster]))

    assert "1. runbook_url: " in refusal(program)


def test_the_first_preview_refuses_a_secret_that_it_does_not_know_yet():
    def program():
        EtcdCluster("etcd", nodes(ADDRESS, archive_url=secret(unknown())))

    refusal(program, preview=True)
    record(program, state_of(lambda: EtcdCluster("etcd", nodes(ADDRESS))), preview=True)


def test_what_the_state_shows_already_changes_nothing_and_another_value_is_refused(said):
    def program(mark, url=URL):
        marked = {"archive_url": mark(url), "quota": mark("4GiB"), "ssh": {"user": mark("deploy")}}
        return lambda: EtcdCluster("etcd", nodes(mark(ADDRESS), **marked))

    before = state_of(program(str))
    plain, marked = (record(program(mark), before).commands for mark in (str, secret))
    assert {name: step.inputs for name, step in marked.items()} == {
        name: step.inputs for name, step in plain.items()
    }
    assert "secret" not in str(said)
    text = refusal(program(secret, URL + "2"), before, preview=True)
    assert "1 configuration error" in text


def test_a_secret_of_another_resource_is_not_taken_for_a_visible_value():
    own = {"urn": "urn:pulumi:s::p::t::own", "type": "t", "inputs": {"connection": as_secret(URL)}}
    assert is_exposed("archive_url", URL, stack_of(parse({"deployment": {"resources": [own]}})))


def test_a_recovery_is_refused_too_and_passes_without_the_edit():
    before = state_of(lambda: EtcdCluster("etcd", nodes(*ADDRESSES)))

    def program(**more):
        args = nodes(*ADDRESSES, "10.10.10.99", **more)
        args["nodes"][2]["lost"] = True
        EtcdCluster("etcd", args)

    assert "undo that edit" in refusal(lambda: program(archive_url=secret(URL)), before)
    assert "etcd-4-member" in record(program, before).commands


def test_a_failed_create_is_no_recovery():
    later = ("-binary", "-member", "-certified", "-rollout", "-access", "-ready")
    before = state_of(
        lambda: EtcdCluster("etcd", nodes(ADDRESS)), without=lambda each: each.name.endswith(later)
    )
    refusal(lambda: EtcdCluster("etcd", nodes(ADDRESS, archive_url=secret(URL))), before)


def test_a_server_with_a_secret_address_is_left_out(said):
    hosts = [secret(f"{TOKEN}.example.com"), "10.10.20.10"]
    clients = {"pg": {"kind": "patroni", "prefix": "/pg/", "hosts": hosts}}
    made = record(lambda: EtcdCluster("etcd", nodes(ADDRESS, clients=clients)))
    assert "clients.pg.hosts[0] is a secret" in str(said)
    assert TOKEN not in str(said) + str(made.resources)
    assert "10.10.20.10" in str(made.resources)


def test_only_declared_secrets_and_public_keys_may_be_secret():
    arguments = [each for shape in SHAPES for each in shape.arguments.values()]
    allowed = {each.name for each in arguments if not is_exposed(each.name, TOKEN, NEW)}
    secrets = {each.name for each in arguments if each.declaration.type.is_secret}
    assert allowed - secrets == {"ca_cert", "host_key", "bastion_host_key", "access_key"}
    assert all(each.declaration.type.is_secret for each in arguments if each.name in secrets)


# ---- the stack file

SECURE = {"secure": "AAABAPz"}
HOSTS = {ADDRESS: {"etcd_seq": 1}}


def inventory(**variables):
    return {"inventory": {"etcd": {"hosts": HOSTS, "vars": variables}}}


@pytest.mark.parametrize(
    ("settings", "exposed"),
    [
        (lambda value: {"archiveUrl": value}, "etcd:archiveUrl"),
        (lambda value: {"etcd_monitor": {"host": value}}, "etcd:etcd_monitor.host"),
        (
            lambda value: inventory(etcd_cert_names=["a", value]),
            "etcd:inventory.etcd.vars.etcd_cert_names",
        ),
        (
            lambda value: {"inventory": {"etcd": {"hosts": {ADDRESS: {"ansible_user": value}}}}},
            f'etcd:inventory.etcd.hosts["{ADDRESS}"].ansible_user',
        ),
        (lambda value: inventory(etcd_backup={"passphrase": value}), None),
        (lambda value: inventory(etcd_users={"app": {"password": value}}), None),
        (lambda value: inventory(pg_admin_token=value), None),
        (lambda value: {"secrets": {"etcd": {"etcd_proxy_login": value}}}, None),
        (lambda value: {"etcd_ca_cert": value, "sshPrivateKey": value, "other": value}, None),
    ],
)
def test_an_encrypted_setting_follows_the_same_rule(settings, exposed):
    found = in_settings(settings(TOKEN).get, settings(SECURE), NEW)
    assert found == ((exposed,) if exposed else ())


def test_a_setting_that_is_secret_as_a_whole_or_outside_the_file():
    values = inventory(etcd_root_password=TOKEN) | {"archiveUrl": URL}
    assert in_settings(values.get, {"inventory": SECURE}, NEW) == ("etcd:inventory",)
    assert in_settings(values.get, {}, NEW, values.keys()) == ("etcd:archiveUrl",)


def test_a_program_that_loads_the_settings_itself_is_refused_too(monkeypatch, tmp_path):
    file = tmp_path / "Pulumi.prod.yaml"
    file.write_text(yaml.safe_dump({"config": {"etcd:archiveUrl": SECURE}}))
    values = inventory() | {"archiveUrl": URL}
    values |= {"sshTransport": "openssh"}
    monkeypatch.setattr(loading, "_stack_file", lambda: ("prod", tmp_path, file))

    offline = partial(loading.inventory.load, offline=True)

    def program():
        with monkeypatch.context() as real:
            as_in_a_real_run(real, loading)
            real.setattr(loading.inventory, "load", offline)
            (model,) = load(values.get, {}).clusters
        EtcdCluster("etcd", model)

    assert "`pulumi config set --plaintext 'etcd:archiveUrl'`" in refusal(program)
