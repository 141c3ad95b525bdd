"""An update registers what its preview did, whenever it runs: `pulumi up --plan` demands that."""

import json
from dataclasses import replace

import pulumi
import pytest
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from cryptography.hazmat.primitives.serialization import (
    Encoding,
    NoEncryption,
    PrivateFormat,
    PublicFormat,
)
from pulumi.runtime.rpc import UNKNOWN

from etcd_component import EtcdCluster, Monitor, MonitorArgs
from etcd_component.model import Monitor as MonitorModel
from etcd_component.model import resource_types
from etcd_component.render import sample_ca
from etcd_component.state.last_update import LastUpdate, parse
from tests.unit.helpers.program.recording import NOW, SECRET, node, record, recorded
from tests.unit.helpers.program.saved_plans import (
    assert_keeps_its_plan,
    assert_plan_allows,
    with_real_requests,
)
from tests.unit.helpers.state.exported import export, state_after
from tests.unit.helpers.state.stored_by_0_2 import INVENTORY, PREVIOUS

CLOCK = "command:local:Command", "etcd-clock"
CLIENT = {"kind": "patroni", "prefix": "/pg/"}
RESTORE = {"etcd_backup": True, "etcd_restore": {"from": "latest", "number": 1}}
EDITS = {
    "none": {},
    "setting": {"etcd_snapshot_count": 12345},
    "grow": {"size": 3},
    "shrink": {"size": 1},
    "client": {"etcd_clients": {"pg": CLIENT}},
    "revocation": {"etcd_clients": {"pg": CLIENT | {"cert_generation": 2, "revoked": [1]}}},
    "password": {"etcd_root_password_generation": 2},
    "renewal": {"etcd_cert_generation": 2},
    "rotation": {"etcd_ca_trusted": [1, 2], "etcd_ca_signing": 1},
    "backup": {"etcd_backup": {"passphrase": "a long passphrase for backups"}},
    "restore": RESTORE,
}


@pytest.fixture
def model(cluster):
    def make(size=2, **variables):
        hosts = {f"10.10.10.{seq}": {"etcd_seq": seq} for seq in range(1, size + 1)}
        return cluster(hosts, **variables)

    return make


@pytest.fixture
def running(model):
    return parse(export(recorded(model(), before=LastUpdate()), revealed=True))


def test_a_new_cluster_and_its_monitor_keep_their_plan(model):
    monitor = MonitorModel(node("10.10.10.20"), listen_address="10.10.10.20")
    new = model(etcd_clients={"pg": CLIENT}, etcd_backup=True, etcd_auth_token="jwt")
    assert_keeps_its_plan(new, before=LastUpdate(), monitor=monitor)


@pytest.mark.parametrize("edit", EDITS)
def test_an_edit_keeps_its_plan(model, running, edit):
    assert_keeps_its_plan(model(**EDITS[edit]), before=running)


def test_a_stack_of_release_0_2_keeps_its_plan_and_gets_no_new_key(read):
    (model,), _ = read(INVENTORY)
    assert_keeps_its_plan(model, before=PREVIOUS)
    resources = recorded(model, before=PREVIOUS).resources
    assert {key for key in resources if key[0].startswith("tls:")} <= PREVIOUS.outputs.keys()
    assert resources[CLOCK].inputs["environment"] == {"READING": "0"}


def test_only_an_update_that_needs_the_clock_reads_it_and_each_attempt_does(model, running):
    assert record(model(), before=running).resources[CLOCK].inputs == running.outputs[CLOCK]
    first = record(model(3), before=running)
    second = record(model(3), before=state_after(first, without="etcd-3-node"))
    assert f"--clock {NOW + 2} " in first.command("etcd-3-node").script
    assert f"--clock {NOW + 3} " in second.command("etcd-3-node").script


def test_a_restore_gets_the_time_although_the_clock_is_not_targeted(model, running):
    skipped = {**running.outputs[CLOCK], "stdout": "5"}
    before = replace(running, outputs={**running.outputs, CLOCK: skipped})
    recording = record(model(**RESTORE), before=before, state={"etcd-clock": skipped})
    stdin = recording.command("etcd-1-restore-prepare").inputs["stdin"]
    assert json.loads(stdin["value"])["now"] == NOW


def test_a_bootstrap_after_an_unfinished_destroy_has_another_token(model):
    first = recorded(model(), before=LastUpdate())
    second = record(model(), before=state_after(first, without="etcd-bootstrap"))
    assert first.stash("etcd-bootstrap").inputs != second.stash("etcd-bootstrap").inputs


def test_a_password_follows_from_its_own_key(model):
    def password(**state):
        return record(model(), state=state).stash("etcd-root-password").inputs["input"]["password"]

    other = {"privateKeyPem": "another key"}
    assert SECRET in password()
    assert (
        password(**{"etcd-owner": other}) == password() != password(**{"etcd-root-password": other})
    )


def test_the_first_preview_shows_the_configuration(model):
    preview = record(model(), preview=True, before=LastUpdate())
    assert "snapshot-count: " in preview.command("etcd-1-config").inputs["stdin"]


@pytest.mark.parametrize("previewed", [None, "made up"])
def test_a_plan_leaves_the_id_of_a_new_machine_open(model, previewed):
    (first,) = model(1).instances
    first = replace(first, node=replace(first.node, resource_ids=frozenset([previewed])))
    plan = record(replace(model(1), instances=(first,)), preview=True, before=LastUpdate())
    outputs = plan.resources["etcd-component:index:Instance", "etcd-1"].outputs
    assert outputs["resource_ids"] == UNKNOWN


def with_outputs(late, size=2, **more):
    nodes = [{"seq": seq, "address": late(f"10.10.10.{seq}")} for seq in range(1, size + 1)]
    arguments = {"nodes": nodes, "ssh": {"user": late("admin")}, "exporter_port": 2381, **more}
    cluster = EtcdCluster("etcd", arguments)
    Monitor("monitor", MonitorArgs({"host": "10.10.10.20"}, [cluster]))


def credentials(late):
    target = {"kind": "directory", "directory": late("/var/backups/etcd")}
    return {
        "clients": {"pg": CLIENT | {"password": late("the password of pg")}},
        "backup": {"passphrase": late("a long passphrase"), "targets": {"disk": target}},
    }


def test_a_cluster_on_new_machines_keeps_its_plan():
    def program(late):
        with_outputs(late, root_password=late("that of root"), **credentials(late))

    assert ".invalid" not in str(assert_plan_allows(program, LastUpdate()))


@pytest.mark.parametrize("field", ["host_key", "port"])
def test_any_field_of_a_new_backup_target_is_left_open(field):
    key = Ed25519PrivateKey.generate()
    target = {
        "kind": "sftp",
        "host": "10.10.10.9",
        "port": 2200,
        "user": "backup",
        "directory": "/srv/etcd",
        "host_key": key.public_key().public_bytes(Encoding.OpenSSH, PublicFormat.OpenSSH).decode(),
        "private_key": key.private_bytes(
            Encoding.PEM, PrivateFormat.OpenSSH, NoEncryption()
        ).decode(),
    }

    def program(late):
        backup = {"passphrase": False, "targets": {"far": target | {field: late(target[field])}}}
        EtcdCluster("etcd", {"nodes": [{"seq": 1, "address": "10.10.10.1"}], "backup": backup})

    assert_plan_allows(program, LastUpdate())


def test_the_key_of_a_known_ca_is_left_open():
    certificate, key = sample_ca.generate()

    def program(late):
        nodes = [{"seq": 1, "address": "10.10.10.1"}]
        EtcdCluster("etcd", {"nodes": nodes, "ca_cert": certificate, "ca_key": late(key)})

    assert_plan_allows(program, LastUpdate())


def test_a_data_directory_keeps_its_machine_when_the_address_becomes_an_output():
    def program(given):
        return lambda: EtcdCluster("etcd", {"nodes": [{"seq": 1, "address": given("10.10.10.1")}]})

    before = state_after(record(program=program(str), before=LastUpdate()))
    second = record(program=program(pulumi.Output.from_input), before=before)
    name = "etcd-1: /data/etcd on 10.10.10.1, deleted with it"
    assert not second.resources["etcd-component:index:DataDirectory", name].aliases


@pytest.mark.parametrize(
    "edit",
    [lambda late: {"size": 3}, credentials, lambda late: {"size": 3, "snapshot_count": 12345}],
    ids=["machine", "credentials", "machine and setting"],
)
def test_new_outputs_for_a_running_cluster_keep_their_plan(edit):
    first = record(program=lambda: with_outputs(str), before=LastUpdate())
    before = parse(export(first, revealed=True))
    plan = assert_plan_allows(lambda late: with_outputs(late, **edit(late)), before)
    assert "snapshot-count: " in plan["command:remote:Command", "etcd-1-config"].inputs["stdin"]


MIRROR = "https://mirror.example/etcd-v{version}-{arch}.tar.gz"
LATE_VALUES = {
    "name": lambda late: {"cert_names": ["etcd.example", late("lb.example")]},
    "names": lambda late: {"cert_names": late(["10.10.10.100", "lb.example"])},
    "names of a node": lambda late: {
        "nodes": [
            {"seq": 1, "address": "10.10.10.1"},
            {"seq": 2, "address": "10.10.10.2", "cert_names": [late("lb.example")]},
        ]
    },
    "mirror": lambda late: {"archive_url": late(MIRROR)},
}


@pytest.mark.parametrize("value", LATE_VALUES)
def test_names_and_a_mirror_may_be_unknown(value):
    def program(late, edit=LATE_VALUES[value]):
        nodes = [{"seq": seq, "address": f"10.10.10.{seq}"} for seq in (1, 2)]
        EtcdCluster("etcd", {"nodes": nodes} | edit(late))

    def state(*edit):
        first = record(program=lambda: program(lambda known: known, *edit), before=LastUpdate())
        return with_real_requests(parse(export(first, revealed=True)))

    def is_open(before):
        plan = assert_plan_allows(program, before, state=keys)
        assert ".invalid" not in str(plan)
        if value == "mirror":
            return plan["command:remote:Command", "etcd-2-binary"].inputs["create"] == UNKNOWN
        return plan[resource_types.CERTIFICATE, "etcd-2"].inputs["certRequestPem"] == UNKNOWN

    running = state(lambda _: {})
    # The keys exist, so they leave no signing request unknown.
    keys = {name: {"privateKeyPem": "key"} for kind, name in running.outputs if "Key" in kind}
    assert is_open(LastUpdate())
    assert is_open(running)
    assert is_open(state())
