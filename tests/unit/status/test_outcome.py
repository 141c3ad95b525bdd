"""The summary after an update, from the output of the agent."""

from __future__ import annotations

from types import SimpleNamespace

import pytest

from etcd_component.model import Restore
from etcd_component.state import last_update
from etcd_component.state.last_update import UNKNOWN, LastUpdate
from etcd_component.status.outcome import Run, done
from tests.unit.exported import export
from tests.unit.recording import Recording, cluster, recorded

RESTARTED = "{}: restarted; voter, in sync [etcd-node rollout done]"
RESTARTED_LEADER = (
    "{}: restarted after etcd-1 took over as leader; voter, in sync [etcd-node rollout done]"
)
NOT_RESTARTED = "{}: up to date; no restart [etcd-node rollout done]"
NAMES = ("etcd-1", "etcd-2", "etcd-3")


@pytest.fixture(scope="module")
def recording() -> Recording:
    return recorded(cluster(3))


def before(recording: Recording, output: str) -> LastUpdate:
    stdout = {f"{name}-rollout": output.format(name) for name in NAMES}
    return last_update.parse(export(recording, stdout=stdout))


def runs(recording: Recording, step: str, **outputs: str) -> dict[str, Run]:
    """The Commands of three instances. One with an output has run again, so its script differs."""
    return {
        name: Run(
            recording.command(f"{name}-{step}").inputs["create"]
            + (" again" if name.replace("-", "") in outputs else ""),
            outputs.get(name.replace("-", ""), "").format(name),
        )
        for name in NAMES
    }


def test_restarts_are_reported_with_the_new_leader(recording: Recording) -> None:
    summary = done(
        before(recording, NOT_RESTARTED),
        cluster(3),
        {},
        runs(recording, "rollout", etcd1=RESTARTED, etcd2=RESTARTED_LEADER, etcd3=RESTARTED),
    )
    assert summary == (
        "Done in cluster etcd: etcd-1 and etcd-3 restarted; etcd-2 restarted after etcd-1 took over"
        " as leader."
    )


def test_results_of_an_earlier_update_are_not_reported(recording: Recording) -> None:
    """A Command that did not run has the output of its last run."""
    current = {
        name: Run(recording.command(f"{name}-rollout").inputs["create"], RESTARTED.format(name))
        for name in NAMES
    }
    assert done(before(recording, RESTARTED), cluster(3), {}, current) == ""
    # The same output with another script is a new run.
    current["etcd-2"] = Run("another", RESTARTED.format("etcd-2"))
    assert done(before(recording, RESTARTED), cluster(3), {}, current) == (
        "Done in cluster etcd: etcd-2 restarted."
    )


def test_a_rollout_without_a_restart_is_not_reported(recording: Recording) -> None:
    current = runs(
        recording, "rollout", etcd1=NOT_RESTARTED, etcd2=NOT_RESTARTED, etcd3=NOT_RESTARTED
    )
    assert done(before(recording, RESTARTED), cluster(3), {}, current) == ""


def test_joins_and_pending_removals_are_reported(recording: Recording) -> None:
    joined = Run(
        "join", "etcd-4: added\netcd-4: joined the cluster; runs, voter [etcd-node join done]"
    )
    model = cluster(4)
    without = type(model)(model.name, model.instances[1:], model.settings)
    summary = done(before(recording, NOT_RESTARTED), without, {"etcd-4": joined}, {})
    assert summary == "Done in cluster etcd: etcd-4 joined; etcd-1 leaves at the end."


def test_a_new_cluster_is_reported() -> None:
    members = {name: Run("join", f"{name}: runs, voter [etcd-node join done]") for name in NAMES}
    assert done(LastUpdate(), cluster(3), members, {}) == (
        "Done in cluster etcd: etcd-1, etcd-2 and etcd-3 formed a new cluster."
    )


def test_a_version_is_reported_when_all_members_run_it(recording: Recording) -> None:
    confirmed = "{0}: restarted; voter, in sync\n{0}: all members run 3.6.16, the cluster is at 3.6"
    summary = done(
        before(recording, NOT_RESTARTED),
        cluster(3, version="3.6.16"),
        {},
        runs(recording, "rollout", etcd1=RESTARTED, etcd2=RESTARTED, etcd3=confirmed),
    )
    assert summary == (
        "Done in cluster etcd: etcd-1, etcd-2 and etcd-3 restarted; all members run etcd 3.6.16."
    )


def test_without_a_state_there_is_no_summary(recording: Recording) -> None:
    current = runs(recording, "rollout", etcd1=RESTARTED)
    assert done(UNKNOWN, cluster(3), {}, current) == ""


def test_a_restore_is_reported_as_far_as_it_happened(recording: Recording) -> None:
    previous, model = before(recording, NOT_RESTARTED), cluster(3, restore=Restore(2, file="a"))
    switched = Run("", "etcd-1: serves a-backup from local, revision 2")
    reset = Run("", "etcd-2: ready to join; its former data is in /data/etcd/member.before-")
    restored = "Done in cluster etcd: restored a-backup from local"
    assert done(previous, model, {}, {}, [switched]) == f"{restored}."
    assert done(previous, model, {}, {}, [switched, reset]) == (
        f"{restored}; etcd-2 kept the former data as member.before-restore-2."
    )


def test_the_output_of_an_earlier_restore_is_not_reported(recording, monkeypatch):
    run = Run("restore-switch \\\n --number 1", "etcd-1: serves a-backup, revision 2")
    previous = before(recording, NOT_RESTARTED)
    command = SimpleNamespace(text=lambda _: run.script, stdout=run.stdout)
    monkeypatch.setattr(type(previous), "step", lambda *_: command)
    assert done(previous, cluster(3, restore=Restore(1, file="a")), {}, {}, [run])
    assert not done(previous, cluster(3, restore=Restore(2, file="a")), {}, {}, [run])


def test_a_member_that_joins_again_with_the_same_output_is_reported(recording):
    joined = "etcd-2: joined the cluster; runs, voter [etcd-node join done]"
    previous = last_update.parse(export(recording, stdout={"etcd-2-member": joined}))
    update = recording.command("etcd-2-member").inputs["update"]
    assert done(previous, cluster(3), {"etcd-2": Run(update, joined)}, {}) == ""
    again = Run(f"{update} --restored 2", joined)
    assert "etcd-2 joined" in done(previous, cluster(3), {"etcd-2": again}, {})
