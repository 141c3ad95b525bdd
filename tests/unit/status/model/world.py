"""The true state of a scope: its servers, its settings, and what etcd has stored."""

from copy import copy
from dataclasses import dataclass, field, replace

from tests.unit.status.model.disks import Disk

LOOP_WAIT, TTL, MAXIMUM_LAG = 10, 30, 2**20
BLOCK = 2**63 - 1
LONG_AGO = -600


@dataclass(frozen=True)
class Setup:
    """What stays the same throughout a history."""

    size: int = 2
    has_hosts: bool = True
    synchronous: str = ""
    """Empty, `on`, `strict` or `quorum`. A commit waits for one standby."""
    checks_timeline: bool = False
    rewinds: bool = True
    starts_at_boot: bool = True
    has_slots: bool = True
    """Whether the key `status` lists the members in `retain_slots`."""
    is_reversed: bool = False
    """Whether the last server runs its cycle first, and so wins a tie."""


@dataclass
class Patroni:
    """A running Patroni. `role` and `state` are what it publishes."""

    started: int
    role: str
    state: str
    is_recovering: bool = False
    """Whether it has tried to start PostgreSQL since its last cycle."""
    needs_crash_recovery: bool = False


@dataclass
class Server:
    number: int
    disk: Disk | None = None
    patroni: Patroni | None = None
    has_postmaster: bool = False
    source: str = ""
    """The server in `primary_conninfo`."""
    is_paused: bool = False
    """Patroni's own copy of the setting, which it keeps on disk."""
    is_on: bool = True
    is_lost: bool = False
    """Whether the machine can never be booted again."""
    is_reachable: bool = True
    """Whether SSH gets through. Patroni's own connections always do."""
    is_slow: bool = False
    """Whether its replication is connected, but brings no WAL."""
    is_full: bool = False
    """Whether its disk is full, so that PostgreSQL neither starts nor answers a query."""
    lacks_watchdog: bool = False
    has_other_scope: bool = False
    """Whether a member of another scope runs there, and a visit finds only that Patroni."""

    @property
    def name(self):
        return f"db-{self.number}"

    @property
    def address(self):
        return f"10.0.1.{self.number}"

    @property
    def is_primary(self):
        return self.has_postmaster and not self.disk.is_standby

    @property
    def answers_queries(self):
        return self.has_postmaster and not self.is_full


@dataclass
class Keys:
    """Patroni's keys. A value is replaced and never changed, so a shallow copy is enough."""

    initialize: str | None = None
    pause: bool | None = None
    """None without the key `config`."""
    leader: str = ""
    leader_renewed: int = 0
    members: dict = field(default_factory=dict)
    """By name, the value and the time at which its lease was renewed."""
    optime: int = 0
    slots: tuple = ()
    history: tuple = ()
    sync: tuple = ()
    """The leader, and then its synchronous standbys."""
    candidate: str = ""
    """The candidate in the key `failover`."""

    @property
    def quorum(self):
        """How many other standbys a standby must ask to be sure that it has all commits."""
        return max(len(self.sync) - 2, 0)

    @property
    def timeline(self):
        return self.history[-1][0] + 1 if self.history else 1


@dataclass
class World:
    setup: Setup
    servers: list[Server]
    keys: Keys = field(default_factory=Keys)
    now: int = 0
    etcd_started: int = LONG_AGO
    changed: int = 0
    """The time of the last event or step."""
    serial: int = 0
    """The number of the last record of any WAL."""
    has_lost_wal: bool = False
    """Whether a disk was replaced that had WAL which no other server has."""
    backup: "World | None" = None
    """An earlier state, to which a disk or etcd can return."""

    def copy(self):
        servers = [replace(each, patroni=copy(each.patroni)) for each in self.servers]
        return replace(self, servers=servers, keys=copy(self.keys))

    def find(self, name_or_address):
        return next((e for e in self.servers if name_or_address in {e.name, e.address}), None)

    def next_serial(self):
        self.serial += 1
        return self.serial

    def streams(self, server):
        source = self.find(server.source)
        if not (source and source.answers_queries and server.answers_queries):
            return False
        return server.disk.is_standby and server.disk.can_follow(source.disk)

    def standbys(self, primary):
        return [e for e in self.servers if e.source == primary.name and self.streams(e)]

    def can_commit(self, server):
        """Return whether a commit on this server returns."""
        if not (server.is_primary and server.answers_queries):
            return False
        if not (self.setup.synchronous and server.name in self.keys.sync[:1]):
            return True
        if awaited := self.keys.sync[1:]:
            return any(each.name in awaited for each in self.standbys(server))
        return self.setup.synchronous != "strict" or bool(self.standbys(server))

    @property
    def primaries(self):
        return [each for each in self.servers if each.is_primary]

    @property
    def leading_primary(self):
        return next((each for each in self.primaries if each.name == self.keys.leader), None)

    @property
    def disks(self):
        return [each.disk for each in self.servers if each.disk]

    @property
    def is_settled(self):
        """Whether the keys have had the time to show the last event."""
        return self.now - self.changed > TTL + 2 * LOOP_WAIT

    def describe(self):
        """Return one line for the keys, and one for each server."""
        keys = self.keys
        optime = "blocked" if keys.optime == BLOCK else f"{keys.optime:X}"
        line = (
            f"keys: leader={keys.leader or None} pause={keys.pause} optime={optime}"
            f" history={[(each[0] + 1, each[-1]) for each in keys.history]} sync={keys.sync}"
            f" members={sorted(keys.members)}"
        )
        return [line, *(f"{each.name}: {_describe(each)}" for each in self.servers)]


def _describe(server):
    disk, patroni = server.disk, server.patroni
    facts = [f"Patroni {patroni.role}/{patroni.state}" if patroni else "no Patroni"]
    if disk:
        kind = "standby" if disk.is_standby else "primary"
        facts += [
            f"{'running' if server.has_postmaster else 'stopped'} {kind}",
            f"timeline {disk.timeline} (pg_wal {disk.highest_timeline}) at {disk.position:X}",
            f"commits {sorted(each.serial for each in disk.commits)}",
        ]
    flags = {
        "empty": not disk,
        "off": not server.is_on,
        "lost": server.is_lost,
        "unreachable": not server.is_reachable,
        "full": server.is_full,
        "no watchdog": server.lacks_watchdog,
        "other scope": server.has_other_scope,
    }
    return ", ".join(facts + [word for word, is_so in flags.items() if is_so])
