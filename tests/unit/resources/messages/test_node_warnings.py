"""Which warnings of nodes the program shows. `tests/live/test_warnings.py` has the engine."""

import asyncio
from types import SimpleNamespace

import pytest

from etcd_component.resources.engine.registered_steps import RegisteredSteps
from etcd_component.resources.engine.run import EngineRun
from etcd_component.resources.messages import node_warnings
from etcd_component.ssh import client
from etcd_component.state.records.stack import Deletion, StackRecord
from tests.unit.helpers.program.recording import node

OUTPUT = "warning: etcd-1: a\nno warning: b\nwarning: c\nwarning: c [etcd-node join done]"


@pytest.fixture
def shown(monkeypatch):
    texts = []
    monkeypatch.setattr("pulumi.warn", texts.append)
    return texts


def test_each_is_shown_once_with_its_origin(shown):
    node_warnings.show(EngineRun(), "etcd-1-member", f"{OUTPUT}\n{OUTPUT}")
    assert shown == ["etcd-1: a", "etcd-1: c"]


@pytest.mark.parametrize(("before", "count"), [(None, 2), ({"stdout": OUTPUT}, 0)])
def test_an_update_that_kept_the_output_has_none(shown, before, count):
    step = SimpleNamespace(name="a", old_outputs=before, new_outputs={"stdout": OUTPUT})
    with asyncio.Runner(loop_factory=asyncio.new_event_loop) as runner:
        runner.run(node_warnings._show_new_warnings(EngineRun(), step))
    assert len(shown) == count


def test_only_machines_with_deletions_are_followed_and_a_failure_stops_none(monkeypatch):
    asked = []

    def fail(login, _):
        asked.append(login.host)
        raise client.InspectionError("`ssh` is not installed")

    monkeypatch.setattr(client, "open_temporary", fail)
    deletions = tuple(Deletion(name, "etcd", node(name).login) for name in ("stays", "leaves"))
    current = EngineRun(StackRecord(deletions=deletions))
    current.state(RegisteredSteps).names.add("stays")
    with node_warnings._follow_journals(current):
        assert asked == ["leaves"]
