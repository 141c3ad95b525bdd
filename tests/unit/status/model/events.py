"""What can happen to a scope. A history is a line of these, such as `lag:2 commit off:1 wait`.

After a colon comes the number of a server, or `leader`. An impossible event changes nothing.
"""

from copy import copy
from dataclasses import replace

from tests.unit.status.model import patroni
from tests.unit.status.model.disks import SYSTEM_ID, Disk
from tests.unit.status.model.world import BLOCK, MAXIMUM_LAG, Keys, Server, World

SETTLING_CYCLES = 7


def play(setup, history):
    """Return the world after a history. Unless that begins with `new`, db-1 leads at first."""
    world = World(setup, [Server(number) for number in range(1, setup.size + 1)])
    if not history.startswith("new"):
        for server in world.servers:
            patroni.start(world, server)
            patroni.pass_time(world, 2)
        _commit(world)
        _wait(world)
        _back_up(world)
    for event in history.split():
        name, _, target = event.partition(":")
        if name not in {"tick", "wait"}:
            world.changed = world.now
        if not target:
            OF_SCOPE[name](world)
        elif server := world.find(world.keys.leader if target == "leader" else f"db-{target}"):
            OF_SERVER[name](world, server)
    return world


def boot(world, server):
    if not (server.is_on or server.is_lost):
        server.is_on = True
        if world.setup.starts_at_boot:
            patroni.start(world, server)


def _wait(world):
    patroni.pass_time(world, SETTLING_CYCLES)


def _commit(world, size=4096):
    for server in filter(world.can_commit, world.servers):
        server.disk = server.disk.with_commit(world.next_serial(), size)
    patroni.replicate(world)


def _pause(world, *, is_paused=True):
    if world.keys.pause is not None:
        world.keys.pause = is_paused
        patroni.pass_time(world)


def _back_up(world):
    world.backup = world.copy()


def _restart_etcd(world):
    """etcd gives each key a new lease."""
    keys, world.etcd_started = world.keys, world.now
    keys.members = {name: (value, world.now) for name, (value, _) in keys.members.items()}
    keys.leader_renewed = world.now


def _cut_power(world):
    for server in world.servers:
        _power_off(world, server)
    _restart_etcd(world)


def _restore(world, keys):
    """A restore without current keys blocks the election, and carries over no leader."""
    world.keys = replace(keys, leader="", candidate="", optime=BLOCK)
    _restart_etcd(world)


def _power_off(_, server):
    server.is_on, server.patroni, server.has_postmaster = False, None, False


def _lose(world, server):
    _power_off(world, server)
    server.is_lost = True


def _replace_disk(world, server, disk):
    if not server.is_lost:
        _power_off(world, server)
        old, server.disk, server.is_full = server.disk, disk, False
        world.has_lost_wal |= bool(old) and not any(map(old.can_follow, world.disks))


def _roll_back(world, server):
    """A disk that was rolled back within one timeline is beyond the status, so none is."""
    old = world.backup.find(server.name)
    if old.disk and server.disk and old.disk.highest_timeline < server.disk.timeline:
        _replace_disk(world, server, old.disk)
        server.source, server.is_paused = old.source, old.is_paused


def _create_own_database(world, server):
    _replace_disk(world, server, Disk(system_id=f"{SYSTEM_ID[:-2]}0{server.number}"))


def _share_with_other_scope(world, server):
    patroni.shutdown(world, server)
    server.has_other_scope = True


def _reboot_without_watchdog(world, server):
    _power_off(world, server)
    server.lacks_watchdog = True
    boot(world, server)


def _set(**fields):
    return lambda _, server: vars(server).update(fields)


OF_SCOPE = {
    "new": lambda _: None,
    "tick": patroni.pass_time,
    "wait": _wait,
    "commit": _commit,
    "bulk": lambda world: _commit(world, 2 * MAXIMUM_LAG),
    "pause": _pause,
    "resume": lambda world: _pause(world, is_paused=False),
    "backup": _back_up,
    "blackout": _cut_power,
    "restore": lambda world: _restore(world, Keys(initialize="")),
    "restore-outdated": lambda world: _restore(world, copy(world.backup.keys)),
}
OF_SERVER = {
    "lag": _set(is_slow=True),
    "catch-up": _set(is_slow=False),
    "off": _power_off,
    "lose": _lose,
    "boot": boot,
    "start": patroni.start,
    "stop": patroni.shutdown,
    "kill": _set(patroni=None),
    "crash": _set(has_postmaster=False),
    "restart": patroni.restart,
    "switchover": patroni.failover,
    "fill": _set(is_full=True),
    "wipe": lambda world, server: _replace_disk(world, server, None),
    "roll-back": _roll_back,
    "own-database": _create_own_database,
    "unreachable": _set(is_reachable=False),
    "no-watchdog": _reboot_without_watchdog,
    "other-scope": _share_with_other_scope,
}
