"""What Patroni 4.1 does, after `patroni/ha.py`. The functions keep the names that they have there.

Left out: the failsafe mode, tags, standby clusters, archives, and slow starts.
"""

from dataclasses import replace

from tests.unit.status.model.disks import Disk
from tests.unit.status.model.world import LOOP_WAIT, MAXIMUM_LAG, TTL, Patroni


def pass_time(world, cycles=1):
    """Expire leases, replicate, and let each Patroni run one cycle for each `loop_wait`."""
    keys = world.keys
    for _ in range(cycles):
        world.now += LOOP_WAIT
        keys.members = {name: e for name, e in keys.members.items() if world.now - e[1] < TTL}
        if world.now - keys.leader_renewed >= TTL:
            keys.leader = ""
        for server in world.servers[:: -1 if world.setup.is_reversed else 1]:
            if server.patroni:
                _run_cycle(world, server)
                replicate(world)
                _touch_member(world, server)
        replicate(world)


def replicate(world):
    for server in world.servers:
        source = world.find(server.source)
        if not (source and source.answers_queries and server.answers_queries):
            continue
        if server.disk.is_standby and server.disk.system_id == source.disk.system_id:
            server.disk = server.disk.with_history_of(source.disk)
        if world.streams(server) and (not server.is_slow or _is_awaited(world, server, source)):
            server.disk = replace(server.disk, wal=source.disk.wal)


def _is_awaited(world, server, source):
    """Return whether commits wait for a slow standby, because no other one confirms them."""
    able = [each for each in world.standbys(source) if each.name in world.keys.sync]
    return server is min(able, key=lambda each: each.is_slow, default=None)


def start(world, server):
    """`systemctl start patroni`. Its first cycle comes with the next `pass_time`."""
    if server.is_on and not server.patroni:
        role = _role_on_disk(server)
        role = "demoted" if role == "primary" and not server.has_postmaster else role
        server.patroni = Patroni(world.now, role, "running" if server.has_postmaster else "stopped")


def shutdown(world, server):
    """`systemctl stop patroni`, which leaves PostgreSQL alone in a pause."""
    if server.patroni and not server.is_paused:
        _stop_postgres(server)
        if world.keys.leader == server.name:
            world.keys.leader = ""
            world.keys.optime = server.disk.position if server.disk else world.keys.optime
        _touch_member(world, server)
    server.patroni = None


def restart(world, server):
    """`patronictl restart`, which starts PostgreSQL in the role that its disk has."""
    if server.patroni and server.disk:
        _start_postgres(server, failure="restart failed (restarting)")
        _touch_member(world, server)


def failover(world, candidate):
    """`patronictl failover`, which checks neither the candidate's lag nor its timeline."""
    if not (_can_be_compared(candidate) and candidate.name in world.keys.members):
        return
    leader = world.leading_primary
    if leader is not candidate:
        world.keys.candidate = candidate.name
        if leader and leader.patroni:
            candidate.is_slow = False
            replicate(world)
            _demote(world, leader)


def _run_cycle(world, server):
    keys, patroni = world.keys, server.patroni
    server.is_paused = server.is_paused if keys.pause is None else keys.pause
    has_lock = keys.leader == server.name
    was_recovering, patroni.is_recovering = patroni.is_recovering, False
    if was_recovering and not server.has_postmaster:
        _post_recover(world, server)
    elif not server.disk:
        _bootstrap(world, server)
    elif keys.initialize and keys.initialize != server.disk.system_id:
        if not server.is_paused:  # It exits, and systemd starts it again.
            _stop_postgres(server)
            server.patroni = None
            start(world, server)
    elif not server.has_postmaster:
        _recover(world, server)
    elif has_lock:
        _process_healthy_cluster(world, server)
    elif server.is_full:
        pass  # Each query fails, and ends the cycle.
    elif not keys.leader and _is_healthiest_node(world, server):
        keys.leader, keys.leader_renewed, keys.candidate = server.name, world.now, ""
        _enforce_primary_role(world, server)
    else:
        _follow(world, server)
    if keys.leader == server.name:  # A change of that key wakes Patroni for another cycle at once.
        keys.initialize, keys.pause = keys.initialize or server.disk.system_id, server.is_paused


def _bootstrap(world, server):
    keys, leader = world.keys, world.leading_primary
    server.patroni.role, server.patroni.state = "uninitialized", "stopped"
    if keys.leader == server.name:
        keys.leader = ""
    elif server.is_paused or server.is_full:
        pass
    elif leader and leader.answers_queries:
        server.disk, server.source = replace(leader.disk, is_standby=True), leader.name
        _start_postgres(server)
    elif not keys.leader and keys.initialize is None:
        server.disk = Disk()
        keys.initialize, keys.leader = server.disk.system_id, server.name
        _start_postgres(server)
        _update_lock(world, server)


def _recover(world, server):
    keys, patroni = world.keys, server.patroni
    has_lock = keys.leader == server.name
    if server.is_paused:
        patroni.state = "stopped"
        keys.leader = "" if has_lock else keys.leader
        return
    keys.initialize = keys.initialize or server.disk.system_id
    if has_lock:
        keys.leader_renewed = world.now
    # Only a primary that has crashed under this Patroni starts as a primary again.
    if not (has_lock and patroni.role == "primary" and patroni.state == "running"):
        patroni.needs_crash_recovery = server.is_full and not server.disk.is_standby
        server.disk = replace(server.disk, is_standby=True)
        _point_at_leader(world, server)
    _start_postgres(server)


def _post_recover(world, server):
    if server.patroni.needs_crash_recovery:  # Each attempt removes `standby.signal` for a while.
        server.disk, server.patroni.state = replace(server.disk, is_standby=False), "starting"
    if world.keys.leader == server.name:
        world.keys.leader = ""
        if server.patroni.role == "primary":
            server.patroni.role = "demoted"


def _process_healthy_cluster(world, server):
    if server.is_paused and server.disk.is_standby:
        world.keys.leader = ""
        return
    _update_lock(world, server)
    if server.answers_queries:
        _enforce_primary_role(world, server)


def _update_lock(world, server):
    keys = world.keys
    keys.leader_renewed = world.now
    if server.answers_queries:
        keys.optime = server.disk.position
        keys.slots = tuple(sorted({*keys.slots, *keys.members, server.name}))


def _enforce_primary_role(world, server):
    keys, disk = world.keys, server.disk
    if server.lacks_watchdog and not server.is_paused:
        _demote(world, server)
    elif disk.is_standby:
        if world.setup.synchronous in {"on", "strict"}:
            keys.sync = (server.name,)
        server.disk, server.source = disk.promoted(world.next_serial()), ""
        server.patroni.role = "primary"
    else:
        if world.setup.synchronous:
            _process_sync_replication(world, server)
        if keys.timeline != disk.timeline:
            _update_cluster_history(world, server)


def _process_sync_replication(world, server):
    able = [each.name for each in world.standbys(server) if each.name in world.keys.members]
    able.sort(key=lambda name: name not in world.keys.sync)
    world.keys.sync = (server.name, *(able if world.setup.synchronous == "quorum" else able[:1]))


def _update_cluster_history(world, server):
    """The leader names itself in the last line, and so cuts back the history of a successor."""
    known = {line[:2]: line for line in world.keys.history}
    lines = [known.get(each, (*each, "no target")) for each in server.disk.switches]
    world.keys.history = (*lines[:-1], *((*e[:3], "today", server.name) for e in lines[-1:]))


def _is_healthiest_node(world, server):
    keys, disk = world.keys, server.disk
    if keys.candidate and (server.is_paused or disk.is_standby):
        if keys.candidate == server.name:
            return True
        if server.is_paused or _can_be_compared(world.find(keys.candidate)):
            return False
    if server.is_primary:
        return server.is_paused or disk.timeline >= keys.timeline
    if server.is_paused or server.lacks_watchdog:
        return False
    if keys.optime - disk.position > MAXIMUM_LAG and not keys.candidate:
        return False
    if world.setup.checks_timeline and disk.timeline < keys.timeline:
        return False
    return _wins_comparison(world, server)


def _wins_comparison(world, server):
    """Compare positions, and no timelines. In a synchronous mode, only those in `sync` count."""
    sync, position = world.keys.sync, server.disk.position
    rivals = [each for each in world.servers if each is not server and _can_be_compared(each)]
    rivals = [each for each in rivals if not sync or each.name in sync]
    ahead = [each.name for each in rivals if each.disk.position > position]
    if any(each.is_primary for each in rivals) or set(ahead) - set(sync[:1]):
        return False
    if not sync or world.setup.synchronous != "quorum":
        return not sync or server.name in sync
    votes = len(rivals) - len(ahead) - (server.name not in sync)
    return votes >= world.keys.quorum or (server.name == sync[0] and not ahead)


def _can_be_compared(server):
    """Return whether its REST API shows a position, and nothing that limits a failover."""
    return bool(server.patroni) and server.answers_queries and not server.lacks_watchdog


def _follow(world, server):
    if server.is_primary and not server.is_paused:
        _demote(world, server)
    elif not server.is_primary and (world.keys.leader or not server.is_paused):
        _point_at_leader(world, server)


def _point_at_leader(world, server):
    """Follow the leader. Even in a pause, a running replica is rewound if it has diverged."""
    server.source = "" if world.keys.leader == server.name else world.keys.leader
    leader, disk = world.leading_primary, server.disk
    if not (world.setup.rewinds and leader and leader.answers_queries and not server.is_full):
        return
    if disk.timeline != leader.disk.timeline and not disk.can_follow(leader.disk):
        server.disk = replace(leader.disk, is_standby=True)


def _demote(world, server):
    if world.keys.leader == server.name:
        world.keys.leader = ""
    server.disk = replace(server.disk, is_standby=True)
    _point_at_leader(world, server)
    _start_postgres(server)


def _start_postgres(server, failure="start failed"):
    server.has_postmaster = not server.is_full
    server.patroni.role = _role_on_disk(server)
    server.patroni.state = "running" if server.has_postmaster else failure
    server.patroni.is_recovering = True


def _stop_postgres(server):
    server.has_postmaster, server.patroni.state = False, "stopped"


def _role_on_disk(server):
    if not server.disk:
        return "uninitialized"
    return "replica" if server.disk.is_standby else "primary"


def _touch_member(world, server):
    url = f"http://{server.address}:8008/patroni"
    value = {"api_url": url, "conn_url": url, "version": "4.1.5"}
    value |= {"role": server.patroni.role, "state": server.patroni.state}
    if server.answers_queries:
        value |= {"xlog_location": server.disk.position, "timeline": server.disk.timeline}
    if world.streams(server):
        value["replication_state"] = "streaming"
    if server.is_paused:
        value["pause"] = True
    world.keys.members = {**world.keys.members, server.name: (value, world.now)}
