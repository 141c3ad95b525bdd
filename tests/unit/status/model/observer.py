"""The real status, asked about a world: Patroni's raw keys, and the reports of the servers."""

import json
from dataclasses import replace

from etcd_component.shared.access.permissions import RangePermission
from etcd_component.shared.patroni.reader import read
from etcd_component.shared.protocol.delivery import DeliveryReport
from etcd_component.status.analysis import analyze
from etcd_component.status.collect.access import UsersAndRoles
from etcd_component.status.postgres import with_postgres
from tests.unit.shared.patroni.patroni_store import Store
from tests.unit.status import client_servers
from tests.unit.status.client_servers import PREFIX, with_hosted_client
from tests.unit.status.model.disks import SYSTEM_ID
from tests.unit.status.model.world import LONG_AGO, LOOP_WAIT, MAXIMUM_LAG, TTL
from tests.unit.status.observations import with_status

_OTHER_PREFIX = "/pg/other/"
_RIGHTS = frozenset({RangePermission("readwrite", PREFIX, "/pg/main0")})
_ACCESS = UsersAndRoles({"pg": frozenset({"pg"})}, {"pg": _RIGHTS})


class Observer:
    """etcd is healthy throughout, so its report is made once for each uptime."""

    def __init__(self, well):
        cluster = replace(well.cluster, access=_ACCESS)
        self._seen, self._by_uptime = with_hosted_client(replace(well, cluster=cluster)), {}

    def status(self, world):
        seen, etcd = self._etcd(min(world.now - world.etcd_started + 1, -LONG_AGO))
        if world.setup.has_hosts:
            reports = {each.address: _visit(world, each) for each in world.servers}
            seen = replace(seen, servers={"pg": reports})
        ages = {name: world.now - at + 1 for name, (_, at) in world.keys.members.items()}
        reading = read(Store(_values(world), ages), [PREFIX])
        return with_postgres(etcd, seen, reading, "prod")

    def _etcd(self, uptime):
        if uptime not in self._by_uptime:
            seen = self._seen
            for seq in (1, 2, 3):
                seen = with_status(seen, seq, started=seen.time - uptime)
            self._by_uptime[uptime] = seen, analyze(seen)
        return self._by_uptime[uptime]


def is_inspected(world, server):
    """Return whether a visit shows the server's Patroni and its data directory."""
    answers = world.setup.has_hosts and server.is_on and server.is_reachable
    return answers and not server.has_other_scope


def _visit(world, server):
    if not (server.is_on and server.is_reachable):
        return DeliveryReport("pg", "timed out", has_answered=False)
    if server.has_other_scope:
        return client_servers.server(
            name=f"other-{server.number}", scope="other", prefix=_OTHER_PREFIX, is_foreign=True
        )
    disk, patroni = server.disk, server.patroni
    role = "leader" if world.keys.leader == server.name else "replica"
    return client_servers.server(
        name=server.name,
        scope="main",
        role=role if server.name in world.keys.members else "",
        is_running=bool(patroni),
        uptime=world.now - patroni.started + 1 if patroni else None,
        timeline=disk.highest_timeline if disk else 0,
        has_postmaster=server.has_postmaster,
        is_standby=bool(disk and disk.is_standby),
        data_directory="/data",
        obeys_standby_signal=bool(disk),
    )


def _values(world):
    keys, setup = world.keys, world.setup
    slots = [each.replace("-", "_") for each in keys.slots if setup.has_slots]
    values = {
        "initialize": keys.initialize,
        "config": None if keys.pause is None else _config(world),
        "leader": keys.leader or None,
        "status": {"optime": keys.optime, "retain_slots": slots} if keys.optime else None,
        "history": keys.history or None,
        "sync": _sync(keys) if keys.sync else None,
        "failover": {"member": keys.candidate} if keys.candidate else None,
        **{f"members/{name}": value for name, (value, _) in keys.members.items()},
    }
    values = {PREFIX + key: value for key, value in values.items() if value is not None}
    values |= _other_scope([each for each in world.servers if each.has_other_scope and each.is_on])
    return {
        k: value if isinstance(value, str) else json.dumps(value) for k, value in values.items()
    }


def _sync(keys):
    leader, *standbys = keys.sync
    return {"leader": leader, "sync_standby": ",".join(standbys) or None, "quorum": keys.quorum}


def _config(world):
    mode = world.setup.synchronous
    return {
        "ttl": TTL,
        "loop_wait": LOOP_WAIT,
        "maximum_lag_on_failover": MAXIMUM_LAG,
        "pause": world.keys.pause,
        "check_timeline": world.setup.checks_timeline,
        "synchronous_mode": mode if mode == "quorum" else bool(mode),
        "synchronous_mode_strict": mode == "strict",
    }


def _other_scope(servers):
    """Return the keys of a healthy scope that has a member on each of these servers."""
    if not servers:
        return {}
    values = {"initialize": SYSTEM_ID, "leader": f"other-{servers[0].number}"}
    for server in servers:
        url = f"http://{server.address}:8009/patroni"
        value = {"api_url": url, "conn_url": url, "version": "4.1.5", "state": "running"}
        value |= {"role": "primary", "timeline": 1, "xlog_location": 1}
        if server is not servers[0]:
            value |= {"role": "replica", "replication_state": "streaming"}
        values[f"members/other-{server.number}"] = value
    return {_OTHER_PREFIX + key: value for key, value in values.items()}
