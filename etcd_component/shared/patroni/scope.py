"""Types for a Patroni cluster (a scope), as its keys in etcd show it.

They hold no value that may contain a password. Each text except `Scope.prefix` is short and
printable.
"""

from __future__ import annotations

import re
from dataclasses import dataclass
from typing import TYPE_CHECKING

from etcd_component.shared.io.printable import printable

if TYPE_CHECKING:
    from collections.abc import Collection

V2, V3 = "v2", "v3"
_LONGEST_PREFIX = 60
_LATE_SECONDS = 3
"""The seconds by which a cycle of Patroni may be late.

One second is for etcd's rounding of TTLs.
"""


@dataclass(frozen=True)
class Server:
    """A member of a scope. Its key expires `Scope.ttl` seconds after its lease was last renewed."""

    name: str
    is_primary: bool = False
    is_running: bool = True
    """Whether its PostgreSQL runs."""
    is_paused: bool = False
    version: str = ""
    """Patroni's release, such as 4.1.5; empty if unknown."""
    role: str = ""
    state: str = ""
    timeline: int = 0
    """PostgreSQL's timeline; 0 if unknown."""
    hosts: tuple[str, ...] = ()
    """The names or addresses that its REST API and its PostgreSQL advertise."""
    lease: int = 0
    revision: int = 0
    """The revision at which its key was last written."""
    lease_age: int | None = None
    """Seconds since its lease was refreshed, rounded up; None if etcd was not asked.

    A high age proves that Patroni has missed a renewal. A low age proves nothing, because a new
    leader of etcd refreshes all leases.
    """
    position: int = 0
    """The end of the WAL that it has written or received, in bytes; 0 if unknown."""
    is_streaming: bool | None = None
    """Whether it streams WAL; None if its key cannot tell."""
    uses_archive: bool = False
    """Whether its tag `nostream` makes it replay the archive instead."""
    is_barred: bool = False
    """Whether its tags forbid a failover to it."""

    @property
    def was_primary(self) -> bool:
        """Whether its PostgreSQL does not run, and would start as a primary."""
        return not self.is_running and (self.is_primary or self.role == "demoted")

    @property
    def fails_to_start(self) -> bool:
        """Whether Patroni has tried to start its PostgreSQL, and has failed."""
        return self.state.startswith(("start failed", "restart failed"))

    @property
    def has_data(self) -> bool:
        """Whether its data directory holds a database."""
        return self.role != "uninitialized"


@dataclass(frozen=True)
class Scope:
    """A scope, or one group of a Citus cluster."""

    prefix: str
    """The prefix of its keys, like /service/main/, or /service/main/0/ for a Citus group."""
    api: str = V3
    servers: tuple[Server, ...] = ()
    leader: str = ""
    system_id: str = ""
    """PostgreSQL's system ID; empty until a leader has written it."""
    is_paused: bool | None = None
    """Whether the configuration asks for a pause; None until a leader has written the key."""
    ttl: int = 30
    roster: tuple[str, ...] = ()
    """The members that the last leader knew, by the names of their replication slots.

    Unlike the members' own keys, this list does not expire. It is empty before Patroni 4 or without
    replication slots, unless the failsafe mode is on.
    """
    synchronous: tuple[str, ...] = ()
    """The last leader and its synchronous standbys, by the names of their replication slots."""
    is_standby: bool = False
    """Whether it replicates from another cluster. It may then lack a leader until a pause ends."""
    name: str = ""
    """Its name in messages: `main`, `main/0` for a group, or `/service/main` if not unique."""
    loop_wait: int = 10
    retry_timeout: int = 10
    is_failsafe: bool = False
    is_synchronous: bool = False
    timeline: int = 1
    """The timeline that the key `history` leads to; 0 if that key is not understood."""
    promoted: str = ""
    """The member that began that timeline; empty if `history` names none."""
    position: int = 0
    """The last position that a leader has published, in bytes; 0 if unknown."""
    maximum_lag: int = 1048576
    """The setting `maximum_lag_on_failover`, in bytes."""
    standbys_per_commit: int = 0
    """How many standbys each commit waits for, even if none is left."""
    commit_standbys: tuple[str, ...] = ()
    """The slot names of the standbys that may confirm a commit; empty if any may."""

    @property
    def known(self) -> set[str]:
        """The slot names of all members that any of its keys mentions."""
        return {*self.roster, *self.synchronous, *(slot_name(each.name) for each in self.servers)}

    @property
    def leading(self) -> Server | None:
        """The member that holds the leader's key."""
        return next((each for each in self.servers if each.name == self.leader), None)

    @property
    def primary(self) -> str:
        """The leader's name, or else that of a member which reports itself as the primary."""
        return self.leader or next((each.name for each in self.servers if each.is_primary), "")

    @property
    def is_live(self) -> bool:
        """Whether any member has a key and is not known to have missed a lease renewal."""
        return not all(map(self.is_silent, self.servers))

    @property
    def unpaused(self) -> list[str]:
        """The names of the members that are not paused and may still act.

        A member that has missed a lease renewal is skipped, unless it is the leader: a leader that
        cannot renew would demote its primary.
        """
        acting = (s for s in self.servers if s.name == self.leader or not self.is_silent(s))
        return [each.name for each in acting if not each.is_paused]

    @property
    def has_pause(self) -> bool:
        """Whether a pause is configured.

        After a migration or a restore, only the members' keys show the pause, until a leader writes
        the configuration.
        """
        if self.is_paused is None:
            return bool(self.servers) and all(each.is_paused for each in self.servers)
        return self.is_paused

    @property
    def stays_paused(self) -> bool:
        """Whether the members are paused and will stay so.

        The configuration counts too, because the members' keys still show the pause just after a
        resume. Without a configuration, a member must show the pause, even if all are late.
        """
        if self.is_paused is None:
            return not self.unpaused and any(each.is_paused for each in self.servers)
        return self.is_paused and not self.unpaused

    def is_in_sync(self, server: Server) -> bool:
        """Return whether the synchronous mode, if it is on, lets a member be promoted."""
        is_limited = self.is_synchronous and self.synchronous
        return not is_limited or slot_name(server.name) in self.synchronous

    def renewal_seconds(self, server: Server) -> int:
        """Return the longest time between two renewals of a healthy member.

        The leader renews in each cycle, and the others may skip one (`patroni/dcs/etcd3.py`).
        """
        return self.loop_wait * (1 if server.name == self.leader else 2) + _LATE_SECONDS

    def is_silent(self, server: Server) -> bool:
        """Return whether a member has missed a renewal, although its key has not expired yet."""
        return (server.lease_age or 0) > self.renewal_seconds(server)


@dataclass(frozen=True)
class ScopesReading:
    """The scopes that a cluster had at one moment."""

    scopes: tuple[Scope, ...] = ()
    error: str = ""
    """Why the keys could not be read. If it is set, the cluster may have any scopes."""
    is_stale: bool = False
    """Whether the keys were read without a quorum, from a member that may be far behind."""
    term: int = 0
    """etcd's Raft term throughout the reading; 0 if the term changed or is unknown."""
    began: float = 0
    ended: float = 0
    """The `time.monotonic` after the leases were queried. `began` is the time before."""
    skipped: tuple[str, ...] = ()
    """The key prefixes that the search skipped, because other programs have too many keys there.

    A scope below such a prefix may be missing from `scopes`.
    """
    blocked: tuple[str, ...] = ()
    """The prefixes that have no leader, and whose election a restore blocks.

    A prefix that has no other key is not in `scopes`, and is found only if it was expected.
    """

    @property
    def is_current(self) -> bool:
        """Whether a quorum has answered. If not, `scopes` has at most former keys."""
        return not (self.error or self.is_stale)

    @property
    def doubt(self) -> str:
        """Why `scopes` may be incomplete or outdated; empty if the reading is reliable."""
        if not self.is_current:
            return self.error or "etcd has no quorum"
        if not self.skipped:
            return ""
        prefixes = ", ".join(printable(each[:_LONGEST_PREFIX]) for each in self.skipped)
        return f"the search for scopes skipped the many keys below {prefixes}"

    def scope(self, prefix: str) -> Scope | None:
        """Return the scope with this prefix."""
        return next((each for each in self.scopes if each.prefix == prefix), None)


def slot_name(member: str) -> str:
    """Return the name of a member's replication slot, by which the key `status` lists members."""
    plain = re.sub("[-.]", "_", member.lower())
    return re.sub("[^a-z0-9_]", lambda match: f"u{ord(match[0]):04d}", plain)[:63]


def client_prefix(prefix: str, prefixes: Collection[str]) -> str:
    """Return the key prefix to which a scope's Patroni needs access.

    For a group of a Citus cluster, that is the parent prefix of all groups. A Citus cluster is
    recognised by its group 0 among `prefixes`.
    """
    match = re.fullmatch(r"(/.+/)\d+/", prefix)
    return match[1] if match and f"{match[1]}0/" in prefixes else prefix
