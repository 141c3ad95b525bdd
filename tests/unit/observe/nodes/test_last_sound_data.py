"""A shrink does not remove the only members that could start again."""

from dataclasses import replace

import pytest

from etcd_component.observe.nodes import last_sound_data
from etcd_component.plan.checks import CheckStage, run_stages
from etcd_component.shared.members.next_start import DATA, MACHINE, StartObstacle
from etcd_component.shared.protocol.facts import Facts
from etcd_component.state.last_update import parse
from etcd_component.status.collect import nodes
from tests.unit.cli.stacks import state_of
from tests.unit.helpers.plan.plans import stack_plan_of
from tests.unit.helpers.program.recording import cluster, recorded
from tests.unit.helpers.state.exported import stack_of

SOUND = Facts(stage="joined", owner="us", program="")
DAMAGED = replace(SOUND, start_obstacles=(StartObstacle(DATA, "its WAL is gone"),))
LOCKED = replace(SOUND, start_obstacles=(StartObstacle(MACHINE, "it may not write"),))
FIRST, *_, NEW = cluster(4).instances


@pytest.fixture(scope="module")
def previous():
    return stack_of(parse(state_of(recorded(cluster(3)))))


@pytest.mark.parametrize(
    ("model", "answers", "kept"),
    [
        (cluster(1), [DAMAGED, SOUND, SOUND], "etcd-2 and etcd-3"),
        (cluster(2), [DAMAGED, DAMAGED, SOUND], "etcd-3"),
        (cluster(2), [DAMAGED, SOUND], ""),
        (cluster(1), [DAMAGED, DAMAGED, DAMAGED], ""),
        (cluster(1), [LOCKED], ""),
        (cluster(1), ["timed out"], ""),
        (cluster(3), [], ""),
        (replace(cluster(1), instances=(replace(FIRST, rejoin=1),)), [], ""),
        (replace(cluster(1), instances=(FIRST, NEW)), [DAMAGED], ""),
    ],
)
def test_only_the_last_sound_members_must_stay(monkeypatch, previous, model, answers, kept):
    hosts = [each.node.login.host for each in cluster(3).instances]
    monkeypatch.setattr(nodes, "inspect", lambda *args, **_: answers[hosts.index(args[2].host)])
    plan = run_stages(last_sound_data.observe(stack_plan_of(previous, model)), CheckStage.DELETIONS)
    assert "".join(map(str, plan.refusals)).partition(" cannot leave")[0] == kept
