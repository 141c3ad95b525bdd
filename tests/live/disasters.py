"""The table of disasters. Each says only whether a machine can return, and never how to recover."""

from dev.pairs import troubles

ETCD_1, ETCD_2, ETCD_3 = MEMBERS = range(3)


def primary_off(drill):
    with drill.lagging():
        drill.power_off(drill.primary)


def primary_gone(drill):
    with drill.lagging():
        drill.lose(drill.primary)


def power_outage_in_a_pause(drill):
    drill.pause()
    power_outage(drill)


def power_outage_with_a_stale_former_primary(drill):
    drill.run(drill.primary, "systemctl stop patroni")
    drill.wait_for_primary(drill.replica)
    drill.write_rows()
    drill.pause()
    drill.power_outage()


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


DISASTERS = (
    power_outage,
    database_full_of_history,
    member_boots_without_its_data,
    majority_gone,
    primary_off,
    primary_gone,
    power_outage_in_a_pause,
    power_outage_with_a_stale_former_primary,
)
