"""The state and the node files of each release from 0.3 on, as tests/live/release.py recorded."""

import json
from dataclasses import replace
from datetime import datetime, timedelta
from pathlib import Path

import pulumi
import pytest

from dev import released
from etcd_component.agent.commands import NODE as AGENT
from etcd_component.agent.defrag.record import DefragRecord
from etcd_component.agent.runtime import claim_file, formats, frame, node_state
from etcd_component.agent.runtime.instance import Instance
from etcd_component.agent.runtime.options import DataOptions
from etcd_component.model import resource_types
from etcd_component.model.login import Transport
from etcd_component.plan.types import names_of
from etcd_component.preview.changes.clients import notices
from etcd_component.remote_agent import agent_file, mock_run
from etcd_component.shared.backups.manifest import Manifest
from etcd_component.shared.operations.verdict import Proceed, RefuseVerdict
from etcd_component.shared.protocol.defrag_settings import DefragSettings
from etcd_component.state import formats as state_formats
from etcd_component.state import last_update, results
from etcd_component.state.decoding.stack import stack_record
from etcd_component.state.records.pki import CertificateRecord
from tests.unit.agent.fake_machine import machine
from tests.unit.helpers.plan.plans import plan_of
from tests.unit.helpers.program.recording import record, recorded
from tests.unit.helpers.state.transports import with_openssh

__all__ = ["machine"]


@pytest.fixture(scope="module", params=[*released.COMMITS][2:])
def stored(request):
    directory = Path(__file__).parents[1] / "released" / request.param
    return {file.stem: json.loads(file.read_text()) for file in directory.glob("*.json")}


@pytest.fixture(scope="module")
def previous(stored):
    return last_update.parse(stored["state"])


@pytest.fixture
def model(read, context, stored, previous):
    context = replace(context, previous=stack_record(previous))
    (cluster,), _ = read(stored["inventory"], context=context)
    uses_openssh = Transport.OPENSSH in previous.transports[cluster.name]
    return with_openssh(cluster) if uses_openssh else cluster


@pytest.fixture
def node(machine, stored):
    for path, text in stored["node"].items():
        machine.write(machine.root / path[1:].replace("var/lib/etcd-node", "snapshots"), text)
    return machine


def verdict_on_deletion(previous, name):
    run = mock_run.read(previous.commands[name].text("delete"))
    return frame._load(run.command.authorize or AGENT.authorize)(run)


def test_every_resource_is_continued(model, previous, stored):
    state_formats.require_known(stored["state"]["deployment"])
    registered = recorded(model, before=previous).resources
    engine = ("pulumi:pulumi:", "pulumi:providers:")
    own = {
        (each.kind, each.name) for each in previous.resources if not each.kind.startswith(engine)
    }
    assert own - registered.keys() == set()


def test_a_cluster_without_a_version_keeps_its_release(model, previous, stored):
    assert "etcd_version" not in json.dumps(stored["inventory"])
    installed = previous.result("etcd-1", "binary").version
    assert model.settings.version == installed


def reconfigured_members(model, previous):
    steps = {key[1]: step for key, step in recorded(model, before=previous).resources.items()}
    return [
        instance.name
        for instance in model.instances
        if steps[name := f"{instance.name}-config"].inputs["stdin"]
        != previous.commands[name].text("stdin")
    ]


def test_configuration_and_unit_are_the_same_so_that_no_voter_restarts(model, previous):
    assert {*reconfigured_members(model, previous)}.isdisjoint(names_of(model.voters))


@pytest.mark.parametrize(
    ("stored", "expected"),
    [("0.9", ["etcd-4"]), ("0.10", []), ("0.11", []), ("0.12", [])],
    indirect=["stored"],
)
def test_a_learner_restarts_only_if_it_was_visible(model, previous, expected):
    assert reconfigured_members(model, previous) == expected


def test_preview_refuses_nothing_and_announces_a_new_agent(model, monkeypatch, previous):
    said = []
    for level in ("info", "warn"):
        monkeypatch.setattr(pulumi, level, lambda text, *_: said.append(text))
    record(model, before=previous, preview=True, review=True)
    is_new = results.decode(previous.commands["etcd-1-node"].stdout).agent != agent_file.sha256()
    assert any("The agent on all nodes is updated" in text for text in said) == is_new


def test_nothing_is_asked_of_clients(model, monkeypatch, previous):
    issued = previous.text_output(resource_types.CERTIFICATE, "etcd-1", "validityStartTime")
    now = datetime.fromisoformat(issued) + timedelta(days=1)
    monkeypatch.setattr("time.time", now.timestamp)
    # The recording has other addresses than the lab had, except in its certificates.
    monkeypatch.setattr(CertificateRecord, "names", set())
    assert [*notices(plan_of(previous, model, now.timestamp()), is_preview=True)] == []


def test_results_are_read(previous):
    printed = {name: results.decode(each.stdout) for name, each in previous.commands.items()}
    claim, rollout = printed["etcd-2-node"], printed["etcd-2-rollout"]
    assert (len(claim.agent), claim.data) == (64, "/data/etcd")
    assert claim.uninstall_removes == ("data", "software")
    assert rollout.version == printed["etcd-2-binary"].version != ""
    outcomes = {printed[f"etcd-{seq}-member"].member for seq in (1, 2, 3)}
    assert outcomes <= {"waiting", "running", "joined"}


def test_agent_understands_every_recorded_command_line(previous):
    scripts = ("create", "update", "delete")
    lines = [each.text(script) for each in previous.commands.values() for script in scripts]
    words = {run.word for run in map(mock_run.read, lines) if run}
    assert words >= {"claim", "guard", "join", "rollout", "defrag-config", "leave", "uninstall"}


def test_agent_accepts_the_recorded_deletions_without_the_guard(node, previous):
    node.paths.guard.unlink()
    names = [name for name, each in previous.commands.items() if " etcd-1 " in each.text("delete")]
    assert "etcd-1-node" in names
    for name in names:
        assert verdict_on_deletion(previous, name) == Proceed(), name


@pytest.mark.parametrize("name", ["etcd-1-guard", "etcd-1-member", "etcd-1-node"])
def test_its_guard_still_protects_the_member(node, name, previous, model):
    is_refused = isinstance(verdict_on_deletion(previous, name), RefuseVerdict)
    assert is_refused == (model.settings.safeguard or name == "etcd-1-node")


def test_node_files_and_manifest_are_read(node, previous, stored):
    formats.require_known_on_node(DataOptions(data=f"{node.root}/data/etcd"))
    instance = Instance.load(node.paths)
    state = node_state.read(instance.paths)
    assert (instance.name, state.has_joined) == ("etcd-1", True)
    assert len(instance.known_peers()) == len(stored["inventory"]["etcd"]["hosts"]) - 1
    assert not state.under_way
    assert claim_file.read(node.paths).owner == previous.stash_value("etcd-owner")
    assert DefragSettings.load(node.paths).rule.min_free_percent == 50
    assert DefragRecord.load(node.paths).checked > 0
    manifest = next(
        text for path, text in stored["node"].items() if path.startswith("/var/backups/")
    )
    assert Manifest.parse(manifest).cluster == "etcd"
