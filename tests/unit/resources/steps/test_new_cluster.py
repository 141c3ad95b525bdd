"""The first update of a cluster leaves out waits that only a running one needs."""

from dataclasses import replace

import pulumi
import pytest

from etcd_component.model import Backup, Restore
from etcd_component.plan.engine import replace_option
from etcd_component.plan.machines import unreachable
from etcd_component.preview.changes import timers
from etcd_component.state.last_update import LastUpdate
from tests.unit.helpers.plan.checking import in_run
from tests.unit.helpers.plan.plans import plan_of, stack_plan_of
from tests.unit.helpers.program.recording import awaited, cluster, record, recorded
from tests.unit.helpers.state.exported import state_after
from tests.unit.helpers.state.ssh_logins import LOGINS, as_logged_in, state_of

BACKUP = "etcd-1-backup-first"
MODEL = cluster(3, backup=Backup())
UPGRADED = cluster(3, backup=Backup(), version="3.6.16")
REPAIRED = replace(MODEL, instances=tuple(replace(each, repair=1) for each in MODEL.instances))


def created():
    return recorded(MODEL, before=LastUpdate())


def state():
    return state_of(created(), silent=BACKUP)


def backs_up_and_rolls(update):
    earlier = update.command("etcd-3-rollout").depends_on
    return BACKUP in update.node_commands and {"etcd-1-rollout", "etcd-2-rollout"} <= earlier


def test_new_cluster_takes_no_backup_and_checks_all_members_at_once():
    assert BACKUP not in created().node_commands
    members, rollouts = ({f"etcd-{n}-{step}" for n in (1, 2, 3)} for step in ("member", "rollout"))
    for name in rollouts:
        assert created().node_commands[name].depends_on & (members | rollouts) == members
    assert rollouts <= created().command("etcd-access").depends_on


@pytest.mark.parametrize("login", [{}, *LOGINS[3:5]])
def test_next_update_leaves_the_backup_as_it_is_whoever_runs_it(login):
    update = recorded(as_logged_in(MODEL, **login), before=state())
    assert update.command(BACKUP).inputs == created().command(BACKUP).inputs


@pytest.mark.parametrize("edited", [UPGRADED, REPAIRED])
def test_first_edit_backs_up_and_rolls_with_the_usual_command(edited):
    update = recorded(edited, before=state())
    assert backs_up_and_rolls(update)
    assert BACKUP in update.command("etcd-1-binary").depends_on
    later = recorded(edited, before=state_of(update))
    assert later.command(BACKUP).inputs == update.command(BACKUP).inputs


FURTHER = {"etcd-2-backup-first", "etcd-3-backup-first"}


def test_further_voters_keep_a_backup_before_an_upgrade_but_not_before_a_repair():
    update = recorded(UPGRADED, before=state())
    assert all("--local" in update.node_commands[name].script for name in FURTHER)
    assert "etcd-2-backup-first" in update.command("etcd-2-binary").depends_on
    assert FURTHER.isdisjoint(recorded(REPAIRED, before=state()).node_commands)


def test_further_voters_of_release_0_5_connect_only_for_an_edit_and_if_they_are_there():
    before = state_after(created(), without=lambda each: each.name in FURTHER)
    assert FURTHER.isdisjoint(recorded(MODEL, before=before).node_commands)
    update = recorded(unreachable.mark_absent(UPGRADED, UPGRADED.instances[2:]), before=before)
    assert FURTHER & update.node_commands.keys() == {"etcd-2-backup-first"}


def test_preview_says_that_the_backups_of_a_removed_voter_go_with_it():
    assert [*timers.describe_lost_backups(plan_of(state(), cluster(2, backup=Backup())))] == [
        "Backups on the disks of etcd-3 are no longer available for a restore."
    ]


def test_preview_announces_the_first_backup():
    assert [*timers.announce_backup(plan_of(state(), UPGRADED))] == ["a backup is taken first"]
    assert not [*timers.announce_backup(plan_of(state(), MODEL))]


def test_first_backup_must_prove_its_run_unless_the_engine_left_it_out():
    with pytest.raises(pulumi.RunError, match=BACKUP):
        record(UPGRADED, before=state(), state={BACKUP: {"stdout": ""}})
    left_out = {"stdout": "", "update": created().command(BACKUP).inputs["update"]}
    assert "etcd-1-binary" in record(UPGRADED, before=state(), state={BACKUP: left_out}).commands


def test_deferred_backup_may_be_replaced():
    assert not replace_option.refuse_unsafe(
        in_run(stack_plan_of(state()), replaced=[f"**::{BACKUP}"])
    )


def test_cluster_that_may_have_members_is_not_new():
    only_the_id = state_after(
        created(), without=lambda each: each.name not in {"etcd", "etcd-owner"}
    )
    assert backs_up_and_rolls(recorded(MODEL, before=only_the_id))
    assert backs_up_and_rolls(recorded(MODEL, before=None))
    restored = cluster(3, backup=Backup(), restore=Restore(1, "latest", backup="latest"))
    assert backs_up_and_rolls(recorded(restored, before=LastUpdate()))


def test_no_node_is_claimed_before_the_state_has_the_password_of_root():
    """An update that ended between the two would be refused as an unfinished destroy."""
    run = recorded(cluster(1, root_password=None), before=LastUpdate())
    earlier = awaited(run, ("command:remote:Command", "etcd-1-node"))
    assert ("pulumi:index:Stash", "etcd-root-password") in earlier
