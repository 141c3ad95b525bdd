"""The state and the node files that release 0.2 wrote, as tests/live/test_released.py recorded."""

import itertools
import shlex
from datetime import datetime, timedelta

import pytest

from etcd_component.agent import commands
from etcd_component.agent.runtime import claim_file, frame, node_state
from etcd_component.agent.runtime.instance import Instance
from etcd_component.agent.runtime.parsing import parse
from etcd_component.agent.system.waits import Waits
from etcd_component.model import resource_types
from etcd_component.plan.members.removals import refuse_unsafe
from etcd_component.preview.changes.clients import notices
from etcd_component.preview.removals import describe_leaving
from etcd_component.shared.backups.manifest import Manifest
from etcd_component.shared.operations.verdict import Proceed
from etcd_component.state.records.pki import CertificateRecord
from tests.unit.agent.fake_machine import machine
from tests.unit.helpers.plan.plans import plan_of, stack_plan_of
from tests.unit.helpers.program.recording import recorded
from tests.unit.helpers.state.exported import stack_of
from tests.unit.helpers.state.stored_by_0_2 import INVENTORY, NODE, PREVIOUS

__all__ = ["machine"]

DELETIONS = [
    name for name, command in PREVIOUS.commands.items() if " etcd-1 " in command.text("delete")
]


@pytest.fixture
def model(read):
    (cluster,), _ = read(INVENTORY)
    return cluster


@pytest.fixture
def node(machine):
    for path, text in NODE.items():
        machine.write(machine.root / path.lstrip("/"), text)
    return machine


def test_every_resource_is_continued(model):
    registered = recorded(model, before=PREVIOUS).resources
    engine = ("pulumi:pulumi:", "pulumi:providers:")
    own = {
        (each.kind, each.name) for each in PREVIOUS.resources if not each.kind.startswith(engine)
    }
    assert own - registered.keys() == set()
    assert refuse_unsafe(stack_plan_of(PREVIOUS, model)) == []


def test_configuration_and_unit_are_the_same_so_that_no_member_restarts(model):
    recording = recorded(model, before=PREVIOUS)
    for instance in model.instances:
        name = f"{instance.name}-config"
        assert recording.command(name).inputs["stdin"] == PREVIOUS.commands[name].text("stdin")


def test_nothing_is_asked_of_clients(model, monkeypatch):
    issued = PREVIOUS.text_output(resource_types.CERTIFICATE, "etcd-1", "validityStartTime")
    now = datetime.fromisoformat(issued) + timedelta(days=1)
    monkeypatch.setattr("time.time", now.timestamp)
    # The recording has other addresses than the lab had, except in its certificates.
    monkeypatch.setattr(CertificateRecord, "names", set())
    assert [*notices(plan_of(PREVIOUS, model, now.timestamp()), is_preview=True)] == []


def test_destroy_before_the_first_update_promises_no_final_snapshot():
    assert "no final snapshot is taken" in next(describe_leaving(stack_of(PREVIOUS)))


@pytest.mark.parametrize("name", DELETIONS)
def test_agent_accepts_the_recorded_deletion(node, name):
    words = shlex.split(PREVIOUS.commands[name].text("delete").replace("\\\n", " "))
    word = next(word for word in words if word in commands.COMMANDS)
    command = commands.COMMANDS[word]
    argv = list(itertools.dropwhile(lambda word: word != "--cluster", words))
    parsed = parse(command.options, "", [word, *argv])
    run = frame.Run(commands.NODE, word, command, parsed, Waits())
    assert frame._load(command.authorize or commands.NODE.authorize)(run) == Proceed()


def test_node_files_and_manifest_are_read(node):
    instance = Instance.load(node.paths)
    state = node_state.read(instance.paths)
    assert (instance.name, state.has_joined, len(instance.known_peers())) == ("etcd-1", True, 2)
    assert not state.under_way
    assert claim_file.read(node.paths).owner == PREVIOUS.stash_value("etcd-owner")
    manifest = next(text for path, text in NODE.items() if path.startswith("/var/backups/"))
    assert Manifest.parse(manifest).cluster == "etcd"
