"""A program with arguments gets messages in their terms, and its own names stay as they are."""

import pulumi
import pytest

from etcd_component import EtcdCluster, Monitor, MonitorArgs
from etcd_component.state.last_update import LastUpdate, parse
from tests.unit.cli import stacks
from tests.unit.helpers.program import recording
from tests.unit.helpers.state.exported import export

NODES = [{"seq": 1, "address": "10.10.10.10"}]
OPTION = " \\\n  --terms arguments"


@pytest.fixture
def said(monkeypatch):
    messages = []
    for level in ("info", "warn"):
        monkeypatch.setattr(pulumi, level, lambda text, **_: messages.append(text))
    return messages


def update(before=None, *, preview=False, **args):
    return recording.record(
        program=lambda: EtcdCluster("etcd", {"nodes": NODES, **args}),
        before=parse(export(before, revealed=True)) if before else LastUpdate(),
        preview=preview,
    )


@pytest.mark.parametrize(
    ("args", "expected"),
    [
        (
            {"users": {"app": {"roles": ["etcd_quota"]}}},
            "users.app.roles: role etcd_quota does not exist; add it to `roles`",
        ),
        ({"users": {"etcd_lost": {"roles": 5}}}, "users.etcd_lost.roles: "),
        ({"data": "in the inventory"}, '"in the inventory"'),
        ({"options": {"heartbeat-interval": 5}}, "set `heartbeat_interval` instead"),
        ({"options": {"wal-dir": "/a"}}, "all data of an instance are below `data`"),
    ],
)
def test_an_error_has_our_terms_translated_and_not_the_names_of_the_user(args, expected):
    with pytest.raises(pulumi.RunError) as refusal:
        update(**args)
    assert expected in str(refusal.value)


def test_the_summary_has_our_terms_translated_and_not_the_names_of_the_user(said):
    roles = {"etcd_backup": [{"permission": "read", "prefix": "/a/"}]}
    clients = {"etcd_data": {"kind": "generic", "prefix": "/b/"}}
    update(update(), preview=True, roles=roles, clients=clients, rm_data=False, port=3379)
    (summary,) = (text for text in said if text.startswith("Cluster etcd: "))
    assert "etcd_backup" in summary
    assert "etcd_data" in summary
    assert "is kept (`rm_data`)" in summary
    assert "(`port` 2379 -> 3379)" in summary


def test_only_the_claim_of_a_cluster_from_arguments_has_the_terms():
    def scripts(recorded):
        return {
            (name, key): command.inputs[key]
            for name, command in recorded.commands.items()
            for key in ("create", "update", "delete")
            if "--terms" in (command.inputs.get(key) or "")
        }

    first = update()
    assert scripts(first).keys() == {("etcd-1-node", "create"), ("etcd-1-node", "update")}
    assert all(line.endswith(OPTION) for line in scripts(first).values())
    assert scripts(update(first))["etcd-1-node", "update"].endswith(OPTION)
    assert scripts(recording.recorded(recording.cluster())) == {}


def test_the_terms_alone_do_not_run_a_claim_again():
    def claim(recorded):
        return recorded.command("etcd-1-node").inputs["update"]

    before = update()
    before.command("etcd-1-node").inputs["update"] = claim(before).removesuffix(OPTION)
    assert claim(update(before)) == claim(before)
    assert claim(update(before, rm_pkg=True)).endswith(OPTION)


def test_the_claim_of_a_monitor_from_arguments_has_the_terms():
    def program():
        Monitor(
            "monitor", MonitorArgs({"host": "10.10.10.20"}, [EtcdCluster("etcd", {"nodes": NODES})])
        )

    commands = recording.record(program=program, before=LastUpdate()).commands
    (claim,) = (each for name, each in commands.items() if name.endswith("20-node"))
    assert claim.inputs["create"].endswith(OPTION)


def test_a_command_fails_in_the_terms_of_its_stack(capsys):
    assert stacks.run("backup", "test", state=stacks.state_of(update(backup=False)))[0] != 0
    assert "; set `backup=True` and run `etcd-cluster up test`" in capsys.readouterr().err
    stacks.run("backup", "test", state=stacks.state_of(recording.recorded(recording.cluster())))
    assert "; set etcd_backup: true in its vars" in capsys.readouterr().err
