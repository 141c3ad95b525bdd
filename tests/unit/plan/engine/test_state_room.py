"""Without room for its state, no update starts."""

from dataclasses import replace
from pathlib import Path

from etcd_component.plan.checks import CheckStage, run_stages
from etcd_component.plan.observations import PatroniView
from etcd_component.shared.patroni.scope import ScopesReading
from etcd_component.state.records.shortage import Shortage
from tests.unit.helpers.codes import Code
from tests.unit.helpers.model.models import setting
from tests.unit.helpers.plan.checking import having_seen, in_run
from tests.unit.helpers.plan.demotions import planned, used

RESTART, QUOTA = setting(log_level="warn"), setting(quota_bytes=2**34)
HEALTHY = {"etcd": PatroniView(ScopesReading())}
ALARM = {"etcd": PatroniView(ScopesReading(), alarms={"NOSPACE"}, raises_quota=True)}
NO_ROOM = [Code("no-room-for-state", directory="/home/state")]
REFUSED, PASSED = (NO_ROOM, []), ([], [])


def update(edit, patroni):
    shortage = Shortage(Path("/home/state"), 5 * 2**20 + 1)
    return having_seen(planned(used(), edit(used())), patroni=patroni, state_shortage=shortage)


def verdict(stack):
    checked = run_stages(stack, CheckStage.STATE)
    return [*checked.refusals], [*checked.warnings]


def test_an_ordinary_update_is_refused_with_the_directory_and_the_fix():
    stack = update(RESTART, HEALTHY)
    assert verdict(having_seen(stack, state_shortage=None)) == PASSED
    assert verdict(stack) == REFUSED
    assert str(*verdict(stack)[0]).endswith("at least 6 MiB, and repeat the command")


def test_a_recovery_is_refused_too():
    assert verdict(update(QUOTA, ALARM)) == REFUSED
    assert verdict(in_run(update(QUOTA, {}), is_preview=True)) == REFUSED


def test_an_unchanged_cluster_does_not_block_the_recovery_of_another():
    def beside_another(edit):
        stack = update(edit, HEALTHY)
        clusters = {**stack.previous.clusters, "other": stack.previous.cluster("etcd")}
        stack = replace(stack, previous=replace(stack.previous, clusters=clusters))
        return in_run(stack, whole_stack=False)

    assert verdict(update(setting(), HEALTHY)) == REFUSED
    assert verdict(beside_another(setting())) == PASSED
    assert verdict(beside_another(RESTART)) == REFUSED
