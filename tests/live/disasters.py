"""The table of disasters. Each says only whether a machine can return, and never how to recover."""

from dev.pairs import troubles
from dev.pairs.drill import DATA
from dev.pairs.operations import OPERATIONS
from dev.pairs.plugin import STOPPED
from dev.pairs.points import Point
from dev.walk.damage import number_of
from etcd_component.shared.operations.operations import Operation

ETCD_1, ETCD_2, ETCD_3 = MEMBERS = range(3)
FEW = 64
"""Rows that a replica may lack and still be promoted, so that an early resume loses them."""


def dead_machine_deleted_from_the_state(drill):
    stack = drill.scene.site.stack
    with drill.lagging():
        drill.lose(ETCD_3)
        urns = stack.pulumi("stack", "--show-urns").text.split()
        (urn,) = (each for each in urns if each.endswith("Instance::etcd-3"))
        deleted = stack.pulumi("state", "delete", "--target-dependents", "--force", "--yes", urn)
        drill.scene.logged("pulumi state delete", deleted)


def one_member_dead_and_one_stopped(drill):
    with drill.lagging():
        drill.lose(ETCD_3)
        drill.run(ETCD_2, "systemctl stop etcd")
        drill.wait_for_primary()


def destroy_that_could_not_save_its_state(drill):
    """A full disk under Pulumi leaves a state that has missed each uninstall."""
    scene = drill.scene
    scene.edit(scene.cluster.using(etcd_safeguard=False))
    assert not scene.up().status
    with drill.lagging(FEW):
        for server in (drill.replica, drill.primary):
            drill.run(server, "systemctl stop patroni")
    drill.run(ETCD_1, "echo safeguard=true >/etc/etcd/etcd/guard")
    assert "etcd-1 is protected" in scene.logged("destroy", scene.site.run("destroy")).text
    drill.run(ETCD_1, "rm /etc/etcd/etcd/guard")
    for member in MEMBERS:
        uninstall = f"etcd-node uninstall --cluster etcd --name etcd-{member + 1}"
        drill.run(member, f"{uninstall} --remove-data --yes")


def interrupt_a_rollout(drill):
    outcome = OPERATIONS[Operation.RESTART](drill.scene, Point("before", "etcd-2-rollout"))
    assert STOPPED in outcome.text, outcome.text


def primary_off_in_a_half_done_rollout(drill):
    interrupt_a_rollout(drill)
    primary_off(drill)


def primary_gone_in_a_half_done_rollout(drill):
    interrupt_a_rollout(drill)
    primary_gone(drill)


def primary_off_beside_a_nearly_full_database(drill):
    assert troubles.write_large(drill.scene, range(140))
    primary_off(drill)


def primary_off(drill):
    with drill.lagging():
        drill.power_off(drill.primary)


def primary_gone(drill):
    with drill.lagging():
        drill.lose(drill.primary)


def power_outage_in_a_pause(drill):
    drill.pause()
    with drill.lagging(FEW):
        drill.power_outage()


def power_outage_with_a_stale_former_primary(drill):
    drill.run(drill.primary, "systemctl stop patroni")
    drill.wait_for_primary(drill.replica)
    drill.write_rows(FEW)
    drill.pause()
    drill.power_outage()


def power_outage_with_patroni_disabled(drill):
    drill.pair.run_on_both("systemctl -q disable patroni")
    with drill.lagging(FEW):
        drill.power_outage()


def restore_while_the_primary_is_off(drill):
    scene = drill.scene
    scene.site.log_in()
    scene.story.snapshot = scene.site.save_snapshot("older.db")
    primary_off(drill)
    for member in MEMBERS:
        drill.run(member, "systemctl kill -s KILL etcd; systemctl stop etcd; rm -r /data/etcd/*")
    outcome = OPERATIONS[Operation.RESTORE](scene, None)
    assert not outcome.status, outcome.text


def majority_gone(drill):
    with drill.lagging():
        drill.lose(ETCD_1, ETCD_2)
        drill.wait_for_primary()


def power_outage(drill):
    """As in https://github.com/patroni/patroni/issues/1521."""
    with drill.lagging():
        drill.power_outage()


def database_full_of_history(drill):
    """As in https://github.com/etcd-io/etcd/issues/13716, where Patroni could not write."""
    with drill.lagging():
        assert not troubles.write_large(drill.scene, [0] * 400)


def member_boots_without_its_data(drill):
    """As in https://github.com/etcd-io/etcd/issues/11410."""
    with drill.lagging():
        drill.run(ETCD_2, "systemctl stop etcd; rm -r /data/etcd/member")
        drill.power_off(ETCD_2)
        drill.scene.machines.start([ETCD_2])


def primary_is_reset_in_a_pause(drill):
    """As in https://github.com/patroni/patroni/issues/2919."""
    drill.pause()
    with drill.lagging(FEW):
        drill.power_off(drill.primary)
    drill.scene.machines.start([drill.primary])


def fail_over_and_pause(drill):
    """Of three servers, one is then a stale former primary, and one follows the successor."""
    drill.run(drill.primary, "systemctl stop patroni")
    drill.pair.eventually("a successor", lambda: drill.pair.leader)
    successor, follower = (each for each in drill.servers if each != drill.primary)
    if drill.pair.leader != f"node{number_of(successor)}":
        successor, follower = follower, successor
    drill.wait_for_primary(successor)
    drill.write_rows(FEW)
    drill.wait_for_rows_on(follower)
    drill.pause()
    return successor


def successor_stays_off_after_a_power_outage(drill):
    drill.power_off(fail_over_and_pause(drill))
    drill.power_outage()


def successor_is_gone_after_a_power_outage(drill):
    drill.lose(fail_over_and_pause(drill))
    drill.power_outage()


def primary_returns_with_an_older_disk(drill):
    """The copy is two timelines behind, and only the replica has the later rows."""
    signal = "systemctl kill patroni -s"
    drill.run(drill.primary, f"{signal} STOP && cp -a {DATA} {DATA}.older && {signal} CONT")
    drill.rows.stop()  # A switchover or the loss of the disk may cost the latest commit.
    drill.switch_over(drill.replica)
    drill.switch_over(drill.primary)
    drill.write_rows(FEW)
    drill.wait_for_rows_on(drill.replica)
    drill.pause()
    drill.run(drill.primary, f"{signal} KILL && mv {DATA} {DATA}.lost && mv {DATA}.older {DATA}")
    drill.power_outage()


def full_disk_beside_a_stopped_replica(drill):
    drill.run(drill.replica, "systemctl stop patroni")
    drill.write_rows(FEW)
    drill.fill_disk(drill.primary)
    # Once these keys are gone, none shows who led: Patroni calls the crashed primary a replica.
    shown = ("Leader", f"node{number_of(drill.replica)}")
    drill.pair.eventually(
        "expired keys", lambda: not any(each in drill.pair.patronictl("list") for each in shown)
    )


def primary_outlives_its_patroni(drill):
    drill.rows.stop()  # No advice could save the commits of both primaries.
    drill.wait_for_rows_on(drill.replica)
    drill.run(drill.primary, "systemctl kill --kill-whom=main -s KILL patroni")
    drill.wait_for_primary(drill.primary, drill.replica)
    drill.rows.insert_many(FEW)


def strict_mode_without_a_standby(drill):
    drill.rows.stop()  # Each of its commits would wait.
    drill.configure("synchronous_mode=true", "synchronous_mode_strict=true")
    drill.wait_for_answer(drill.primary, "select sync_state from pg_stat_replication", "sync")
    drill.run(drill.replica, "systemctl stop patroni")
    drill.wait_for_answer(drill.primary, "select count(*) from pg_stat_replication", "0")


DISASTERS = (
    one_member_dead_and_one_stopped,
    power_outage,
    database_full_of_history,
    member_boots_without_its_data,
    majority_gone,
    dead_machine_deleted_from_the_state,
    primary_off,
    primary_gone,
    primary_off_in_a_half_done_rollout,
    primary_off_beside_a_nearly_full_database,
    power_outage_in_a_pause,
    power_outage_with_a_stale_former_primary,
    primary_is_reset_in_a_pause,
    restore_while_the_primary_is_off,
    destroy_that_could_not_save_its_state,
    primary_gone_in_a_half_done_rollout,
    power_outage_with_patroni_disabled,
    primary_returns_with_an_older_disk,
    full_disk_beside_a_stopped_replica,
)
BESIDE_A_LEADER = (primary_outlives_its_patroni, strict_mode_without_a_standby)
"""Those in which the keys show a running leader, although commits are lost or cannot return."""
OF_THREE_SERVERS = (
    successor_stays_off_after_a_power_outage,
    successor_is_gone_after_a_power_outage,
)
WITH_PATRONI_5 = (
    primary_gone,
    power_outage_in_a_pause,
    power_outage_with_a_stale_former_primary,
    restore_while_the_primary_is_off,
)
"""Those whose Fixes depend most on how Patroni elects, with or without a pause or a hold."""
