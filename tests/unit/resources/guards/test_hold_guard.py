"""Where an update places a hold, and what it does if it cannot."""

import json
from dataclasses import replace
from types import SimpleNamespace
from unittest.mock import Mock

import pulumi
import pytest

from etcd_component.model import Client, Delivery, Permission
from etcd_component.resources.guards import hold
from etcd_component.resources.steps import held_access
from etcd_component.shared.access.hold import Hold
from etcd_component.ssh import client
from etcd_component.ssh.errors import InspectionError
from etcd_component.state.last_update import parse
from tests.unit.helpers.agent_calls import answer_calls
from tests.unit.helpers.program.real_run import as_in_a_real_run
from tests.unit.helpers.program.recording import Recording, cluster, node, record, recorded
from tests.unit.helpers.state.exported import export

KEYS = Permission("readwrite", "prefix", "/pg/")
CLIENT = Client("pg", "patroni", KEYS, password="old", delivery=Delivery((node("10.10.20.10"),)))


def edited(**fields):
    return cluster(2, clients=(replace(CLIENT, **fields),))


def update(model, **options):
    return record(model, before=parse(export(recorded(edited()), revealed=True)), **options)


@pytest.fixture
def ssh(monkeypatch):
    recorded(edited())
    run_once = Mock(return_value=(0, "ok [etcd-node hold done]", ""))
    as_in_a_real_run(monkeypatch, hold)
    monkeypatch.setattr(client, "run_once", run_once)
    return run_once


@pytest.mark.parametrize(
    ("edit", "hosts"),
    [
        ({}, set()),
        ({"password": "new", "delivery": None}, set()),
        ({"password": "new"}, {"10.10.10.10"}),
        ({"name": "next"}, {"10.10.10.10", "10.10.10.11"}),
    ],
)
def test_only_machines_with_a_step_to_run_get_the_hold(ssh, edit, hosts):
    update(edited(**edit))
    assert {call.args[0].host for call in ssh.call_args_list} == hosts
    assert all(json.loads(call.args[2].content)["users"] == ["pg"] for call in ssh.call_args_list)


def test_a_preview_places_nothing(ssh):
    update(edited(name="next"), preview=True)
    ssh.assert_not_called()


@pytest.mark.parametrize(
    ("edit", "step", "answer"),
    [
        ({"password": "new"}, "etcd-declared", (1, "", "there is no subcommand `hold`")),
        ({"name": "next"}, "etcd-1-tls", (0, "", "")),
    ],
)
def test_a_step_does_not_run_without_its_hold(ssh, edit, step, answer):
    ssh.return_value, recording = answer, Recording()
    with pytest.raises(pulumi.RunError, match="certificates of pg valid"):
        update(edited(**edit), recording=recording)
    assert step not in recording.commands


def test_a_first_voter_that_leaves_deletes_no_held_user():
    model = edited(name="next")
    assert "etcd-user-pg" not in update(model).commands
    commands = update(replace(model, instances=model.instances[1:])).commands
    for name in ("etcd-user-pg", "etcd-role-pg"):
        assert not {"create", "delete"} & commands[name].inputs.keys()


def test_a_release_goes_on_without_a_member_and_names_it(monkeypatch):
    ran = []

    def run_agent(login, words, *_):
        if login.host == "10.10.10.10":
            raise InspectionError("no answer")
        ran.append(" ".join([words[0], *words[7:]]))
        return "done"

    answer_calls(monkeypatch, run_agent)
    access = held_access.HeldAccess(SimpleNamespace(cluster=edited()), "owner", "")
    with pytest.raises(InspectionError, match=r"^etcd-1: no answer$"):
        access.release(Hold(("pg", "old"), ("pg", "old")), {})
    assert ran == ["retire --interim pg --interim old --user old --role old", "release"]
