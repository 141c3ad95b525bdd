"""For a cluster that cannot be adopted, `inspect` prints a new one beside it, and the steps."""

import re
import shlex

import pytest
import yaml

from etcd_component.cli.arguments import parse
from etcd_component.cli.commands import inspect
from etcd_component.cli.commands.inspect import migration_steps
from etcd_component.cli.commands.inspect.new_cluster_proposal import propose
from etcd_component.status.discovery.inspection import Inspection
from tests.unit.helpers.clients.moving import MAIN, keys, machine, store
from tests.unit.helpers.etcd.running import found, loaded, member

OLD = {"version": "3.4.23"}


def printed(machines, fields=OLD, **options):
    """The groups of the inventory, which must load; its text; and standard error."""
    answers = [
        Inspection(each.node, (found(seq, **fields),) if each.contents.stores else ())
        for seq, each in enumerate(machines, 1)
    ]
    proposals = propose(answers, machines, **options)
    text, findings = inspect.report(answers, {}, proposals)
    assert loaded(yaml.safe_load(text))
    return (
        yaml.safe_load(text),
        text,
        findings + migration_steps.steps(proposals, [], has_login=False),
    )


def test_name_ports_and_data_are_free_on_all_machines():
    machines = [
        machine(store({}), ports=(2481,)),
        machine(store({}, address="10.0.0.2"), host="db", ports=(2579,), names=("dcs",)),
    ]
    (group,) = printed(machines, OLD | {"data_dir": "/data"})[0].values()
    assert [*group["vars"].values()][:4] == ["dcs2", 2679, 2680, "/var/lib/etcd-dcs2"]
    assert group["hosts"]["10.0.0.2"] == {"etcd_seq": 2, "ansible_host": "db"}


def test_it_has_the_protections_that_init_writes():
    (group,) = printed([machine(store({}))])[0].values()
    assert all(group["vars"][f"etcd_{each}"] for each in ("backup", "defrag", "safeguard"))


def test_each_scope_gets_a_client_with_a_valid_name():
    values = {}
    for prefix in (MAIN, "/pg/pg-main/", "/c/citus/0/", "/c/citus/1/", "/a/Ü b/", "/a/\n/"):
        values |= keys(prefix=prefix)
    groups, text, _ = printed([machine(store(values))])
    clients = groups["dcs"]["vars"]["etcd_clients"]
    assert {name: each["prefix"] for name, each in clients.items()} == {
        "pg-b": "/a/Ü b/",
        "pg-citus": "/c/citus/",
        "pg-main": "/pg/pg-main/",
        "pg-main-2": MAIN,
    }
    assert '# INCOMPLETE: no client can have the prefix "/a/\\n/"' in text


@pytest.mark.parametrize(
    ("api", "fields", "always", "name"),
    [
        ("v3", {}, False, "etcd"),
        ("v3", {"unhealthy": "no leader"}, False, "etcd"),
        ("v3", {}, True, "dcs"),
        ("v2", {}, False, "dcs"),
        ("v3", {"container": "a container", "unit": ""}, False, "dcs"),
        ("v3", {"client": {"listens": ("http://0.0.0.0:2379",)}}, False, "dcs"),
    ],
)
def test_a_cluster_is_either_adopted_or_replaced(api, fields, always, name):
    assert [*printed([machine(store(keys("db-1"), api))], fields, always=always)[0]] == [name]


def test_scopes_that_were_not_read_are_not_said_to_be_absent():
    _, text, errors = printed([machine(store({}, error="it does not answer"))])
    assert "# INCOMPLETE: clients may be missing" in text
    assert "no keys of Patroni" not in errors
    assert "no keys of Patroni" in printed([machine(store({}))])[2]


def test_a_silent_or_stopped_member_keeps_its_machine_and_a_missing_one_is_named():
    machines = [
        machine(store({}, members=tuple(map(member, (1, 2, 3, 4))))),
        machine(store({}, cluster_id=0, error="it does not answer"), host="10.0.0.2"),
        machine(host="10.0.0.3"),
        machine(host="10.0.0.9"),
    ]
    groups, text, _ = printed(machines, OLD | {"cluster_id": 0})
    assert [*groups["dcs"]["hosts"]] == ["10.0.0.1", "10.0.0.2", "10.0.0.3"]
    assert re.findall(r"the machine of (\S+)", text) == ["etcd-4"]


def test_two_old_clusters_get_two_new_ones():
    machines = [machine(store({})), machine(store({}, cluster_id=2), host="10.0.0.2")]
    assert [*printed(machines)[0]] == ["dcs", "dcs2"]


def test_the_steps_pause_first_and_count_a_stopped_server():
    errors = printed([machine(store(keys("db-1")))])[2]
    order = (
        "patronictl pause",
        "snapshot",
        "restart it",
        " arrived ",
        "patronictl resume",
        "disable",
    )
    assert sorted(order, key=errors.index) == [*order]
    (line,) = re.findall(r"etcd-cluster (arrived .*)", errors)
    assert parse(shlex.split(line))["members"] == [f"{MAIN}=2"]


def test_members_are_not_counted_if_a_stopped_one_would_be_missed():
    _, _, steps = printed([machine(store(keys("db-1", status=None)))])
    assert f"--members {MAIN}=NUMBER" in steps
