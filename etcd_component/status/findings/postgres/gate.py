"""The one gate for advice that can make a server lead, or discard the commits of another.

That is a start of Patroni without a leader, a restart in a pause, a resume and a failover. Such a
step is the Fix only if `find_proof` holds for its server: nothing contradicts it, and either the
keys show that it leads or led last, or all servers with data show their positions.

The gate cannot see a disk that it cannot read, or one that was rolled back within one timeline.
"""

from collections.abc import Iterator
from typing import NamedTuple

from etcd_component.status.database_server import DatabaseServer
from etcd_component.status.findings.postgres.servers import ScopeServers, describe_absence

NO_HOSTS = "without a look at `hosts`, whether a server is missing is unknown"


class Proof(NamedTuple):
    """Whether a server is known to have all commits of the latest timeline."""

    doubts: tuple[str, ...] = ()
    """A clause for each fact that contradicts it, or that is missing."""
    is_early: bool = False
    """Whether the keys may be leftovers from before a start of etcd or Patroni, or a crash."""

    @property
    def holds(self) -> bool:
        """Whether the step may be the Fix."""
        return not (self.doubts or self.is_early)


def find_proof(servers: ScopeServers, chosen: DatabaseServer) -> Proof:
    """Return whether `chosen` may lead, at the expense of all other servers."""
    doubts = [*find_contradictions(servers, chosen), *find_rivals(servers, chosen)]
    witnesses = [chosen]
    if not chosen.led_last:
        witnesses = servers.with_data
        doubts += _find_unknown_positions(servers, chosen)
    elif servers.has_hosts and not chosen.program:
        doubts.append(_describe_uninspected(chosen))
    ttl = servers.scope.ttl
    is_new = any(map(servers.has_just_started, witnesses))
    is_outdated = any(each.has_just_stopped for each in witnesses)
    return Proof(tuple(doubts), is_new or is_outdated or not servers.view.has_served_for(ttl))


def find_contradictions(servers: ScopeServers, chosen: DatabaseServer) -> list[str]:
    """Return a clause for each sign that there are later commits than those of `chosen`."""
    if not chosen.has_data:
        return [f"{chosen.label} has no data"]
    scope, timeline = servers.scope, _reached_timeline(servers, chosen)
    if scope.is_standby and not chosen.runs_as_primary:
        return []  # Its commits come from another cluster, which still has them.
    found = []
    if 0 < timeline < scope.timeline and not servers.is_blocked:
        found.append(f"{chosen.label} is behind timeline {scope.timeline} of `history`")
    for other in _others(servers, chosen):
        if 0 < timeline < other.timeline:
            found.append(f"{other.label} has a later timeline than {chosen.label}")
        elif _is_ahead(other, chosen):
            found.append(f"{other.label} is ahead of {chosen.label}")
    return found


def _reached_timeline(servers: ScopeServers, chosen: DatabaseServer) -> int:
    """Return the timeline of the server's own data; 0 if it is unknown."""
    if chosen.place and not chosen.runs_as_primary:
        return chosen.place[0]
    if chosen.program and chosen.is_stopped and chosen.program.timeline:
        return chosen.program.timeline  # Its key is a leftover, perhaps of another disk.
    return chosen.timeline or (servers.scope.timeline if chosen.led_last else 0)


def _is_ahead(other: DatabaseServer, chosen: DatabaseServer) -> bool:
    # Members write their keys at different moments, so a standby may seem ahead of its primary.
    if not (other.place and chosen.place) or (other.streams and chosen.runs_as_primary):
        return False
    return other.place > chosen.place


def find_rivals(servers: ScopeServers, chosen: DatabaseServer) -> Iterator[str]:
    """Yield the other primaries: those that run, and former ones that may have come later."""
    timeline = _reached_timeline(servers, chosen)
    for other in _others(servers, chosen):
        # A leader cuts `history` back to its own timeline, so only a disk shows who came before it.
        is_unknown = not other.timeline and chosen.name == servers.scope.leader
        if other.runs_as_primary:
            yield f"{other.label} runs as a primary"
        elif other.is_standby is False and (is_unknown or 0 < other.timeline == timeline):
            yield f"{other.label} was a primary too, perhaps after {chosen.label}"


def _find_unknown_positions(servers: ScopeServers, chosen: DatabaseServer) -> Iterator[str]:
    if not servers.has_hosts:
        yield NO_HOSTS
    elif chosen.program and not _others(servers, chosen):
        return  # There is nothing to compare the only server with.
    for each in servers.with_data:
        if each.is_absent or (servers.has_hosts and not each.program):
            yield _describe_uninspected(each)
        elif not each.place:
            yield f"{each.label} shows no position"


def _describe_uninspected(server: DatabaseServer) -> str:
    return describe_absence(server) if server.is_absent else f"`hosts` lacks {server.name}"


def _others(servers: ScopeServers, chosen: DatabaseServer) -> list[DatabaseServer]:
    return [each for each in servers.with_data if each != chosen]
