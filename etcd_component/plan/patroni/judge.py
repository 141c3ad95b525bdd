"""The one decision on which scopes a step would harm, for updates, `destroy` and `defrag`.

A caller names the harm that its step does. Only this module knows which members count, and what a
pause, the failsafe mode, `etcd_accept_demotion` and unreadable keys mean for that harm. Whether the
step is a recovery, which goes on regardless, is decided by `plan.recovery`.
"""

import re
from collections.abc import Collection, Iterable
from enum import Enum, auto

from etcd_component.plan.observations import PatroniView
from etcd_component.shared.operations.operations import Operation
from etcd_component.shared.patroni.scope import Scope, ScopesReading


class Harm(Enum):
    """What a step does to a Patroni, from the least to the worst."""

    BRIEF_GAP = auto()
    """etcd is away for a moment. That harms a primary, unless it is paused or in failsafe mode."""
    LONG_GAP = auto()
    """etcd is away for longer, and returns by itself. That harms a primary, unless it is paused."""
    OPEN_GAP = auto()
    """etcd is away until the user connects Patroni again, so replicas are harmed too.

    A pause gives the user the time for that. The failsafe mode does not, although from Patroni 5 on
    it outlasts a rejected login: the leader's key expires, so vip-manager drops the virtual IP, and
    the primary is demoted as soon as one member does not answer.
    """
    LOSS = auto()
    """A server in `hosts` loses its login or its last voter. A pause only defers that harm."""


def running(reading: ScopesReading) -> list[Scope]:
    """Return the scopes in which a member has a key, if the keys are current.

    A member counts even if it is late in renewing its key, because it may still run a primary.
    Without a quorum no key expires, so the keys then show nothing.
    """
    return [each for each in in_use(reading) if each.servers]


def in_use(reading: ScopesReading) -> list[Scope]:
    """Return the running scopes, and the paused ones, whose PostgreSQL may run without Patroni."""
    return _with_postgresql(reading.scopes) if reading.is_current else []


def unread(reading: ScopesReading, declared: Iterable[str]) -> list[Scope]:
    """Return the scopes that may be in use, if the keys could not be read. No harm is ruled out.

    These are the scopes of the former keys in `reading`. Each `declared` prefix of a client stands
    for one more scope with Patroni's default times, unless those keys show a scope below it.
    """
    if reading.is_current:
        return []
    known = _with_postgresql(reading.scopes)
    others = (key for key in declared if not any(each.prefix.startswith(key) for each in known))
    return [*known, *(Scope(key, name=key) for key in dict.fromkeys(others))]


def harmed(harm: Harm, reading: ScopesReading) -> list[Scope]:
    """Return the scopes that are seen to suffer a harm, including the accepted ones."""
    return [each for each in in_use(reading) if harms(harm, each)]


def harms(harm: Harm, scope: Scope) -> bool:
    """Return whether a scope in use suffers if all its members meet this harm."""
    has_primary = scope.leader or any(e.is_primary and e.is_running for e in scope.servers)
    return harms_member(harm, scope, is_primary=bool(has_primary))


def harms_member(harm: Harm, scope: Scope, *, is_primary: bool) -> bool:
    """Return whether one member of a scope suffers from this harm."""
    match harm:
        case Harm.BRIEF_GAP:
            return is_primary and not (is_paused(scope) or scope.is_failsafe)
        case Harm.LONG_GAP:
            return is_primary and not is_paused(scope)
        case Harm.OPEN_GAP:
            return not is_paused(scope)
        case Harm.LOSS:
            return True


def is_worth_wait(harm: Harm, scope: Scope) -> bool:
    """Return whether a step waits until a running scope knows another member, to spare it a harm.

    A wait costs only time. So the failsafe mode, which needs each replica to answer, lifts none.
    """
    return harm is Harm.LOSS or not is_paused(scope)


def is_paused(scope: Scope) -> bool:
    """Return whether a pause protects the scope. A dead replica need not have taken it up."""
    return scope.stays_paused


def are_all_paused(reading: ScopesReading) -> bool:
    """Return whether there is a running scope, and each one was seen to be paused."""
    scopes = running(reading)
    return bool(scopes) and not reading.doubt and all(map(is_paused, scopes))


def harmed_by_deletion(
    seen: PatroniView, declared: Iterable[str], under_way: Collection[Operation]
) -> list[Scope]:
    """Return the scopes that may suffer from a cluster's deletion, including the accepted ones.

    A cluster that is seen to have no quorum serves no Patroni any more. Voters that are out of
    reach do not count here, because the deletion cannot reach them either.

    A begun destroy may have deleted the means to ask the voters, so unread keys then count only if
    a quorum is seen to serve. An unfinished create has given no `declared` client a login yet.
    """
    if seen.lacks_quorum or seen.is_leaderless:
        return []
    if Operation.DESTROY in under_way and not seen.has_quorum:
        return []
    if Operation.CREATE in under_way:
        declared = ()
    return unread(seen.reading, declared) or harmed(Harm.OPEN_GAP, seen.reading)


def protected(scopes: Iterable[Scope], accepted: Collection[str]) -> list[Scope]:
    """Return those of the scopes that no step may harm. `accepted` is `etcd_accept_demotion`."""
    return [each for each in scopes if not may_harm(each.prefix, accepted)]


def may_harm(prefix: str, accepted: Iterable[str]) -> bool:
    """Return whether the user accepts any harm to the scope with this prefix.

    An entry of `accepted` is like `/pg/main/` or `main`. That of a Citus cluster includes its
    groups.
    """
    own = prefix.rstrip("/")
    paths = {own, re.sub(r"(?<=.)(/[^/]+)/\d+$", r"\1", own)}
    names = [entry.rstrip("/") for entry in accepted]
    return any(path == name or path.endswith(f"/{name}") for path in paths for name in names)


def _with_postgresql(scopes: Iterable[Scope]) -> list[Scope]:
    return [each for each in scopes if each.servers or each.has_pause]
