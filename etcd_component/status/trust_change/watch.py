"""The check, before each member's TLS changes, that Patroni can use the changed members.

Patroni keeps its connections to one member, and a failed handshake only sends it to the next
member. The logs may therefore show nothing until the last member changes, and then it is too late.
So before the last member changes, Patroni is forced to try the changed members, while it can still
return to the unchanged one.
"""

import time
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from functools import partial
from typing import Self

from etcd_component.plan.delivery import invalidations
from etcd_component.plan.patroni import judge
from etcd_component.plan.patroni.judge import Harm
from etcd_component.plan.types import ClusterPlan
from etcd_component.shared.diagnosis.rejections import (
    HANDSHAKE,
    NO_CERTIFICATE,
    RECENT_SECONDS,
    REVOKED,
    Rejection,
)
from etcd_component.shared.patroni.scope import Scope
from etcd_component.shared.protocol.clients import DIVERT, RECONNECT, Handshakes
from etcd_component.status.trust_change.members import Members
from etcd_component.status.trust_change.outcomes import (
    RejectedError,
    SilentError,
    UnprovenError,
)

_ROUNDS = 4
"""The maximum number of times that a member resets the connections of a database server.

One reset is not enough: it may come too late to cause a handshake, and Patroni picks the next
member at random, so it may not try a changed one.
"""
_LONGEST_WAIT = 120


class TrustChangeWatch:
    """The checks during one change of TLS, which the members undergo one after another."""

    def __init__(
        self,
        members: Members,
        *,
        restarts: bool,
        proven: Collection[str] = (),
        harm_to: Callable[[str], Harm] = lambda _: Harm.OPEN_GAP,
    ) -> None:
        """Set up the checks.

        `restarts` says whether the change restarts each member; otherwise a changed member keeps
        its existing connections. The scopes with the `proven` prefixes are known to have the right
        files, and are not checked. `harm_to` returns what a failed change would do to the scope
        with a prefix.
        """
        self._harm_to = harm_to
        self._members, self._restarts, self._proven = members, restarts, proven
        self._settings = members.cluster.settings
        self._began: float | None = None
        self._scopes: dict[str, Scope] = {}
        self._doubt = ""
        self._renewing: list[Scope] = []
        self._failed_before: set[tuple[str, str]] = set()
        self._changed: Sequence[str] = ()
        self._unchanged: Sequence[str] = ()

    @classmethod
    def from_plan(
        cls, plan: ClusterPlan, members: Members, *, restarts: bool, proven: Collection[str]
    ) -> Self:
        """Return the watch for the change of TLS that this plan makes."""
        harm_to = partial(invalidations.harm_of_cut_off, plan)
        return cls(members, restarts=restarts, proven=proven, harm_to=harm_to)

    def check(self, changed: Sequence[str], unchanged: Sequence[str]) -> None:
        """Check that the first voter in `unchanged` may get its new TLS settings.

        Raises StopError if it must not change, and UnprovenError or InspectionError if that is
        unknown.
        """
        self._changed, self._unchanged = changed, unchanged
        self._check_found_scopes()
        if self._doubt and len(unchanged) == 1:
            raise UnprovenError(self._doubt)

    def _check_found_scopes(self) -> None:
        silent: list[Scope] = []
        if self._began is None:
            self._begin()
        elif self._scopes:
            silent = self._await_renewals()
        if not (self._scopes and self._changed):
            return
        seen = self._check_handshakes()
        if silent:
            raise SilentError(silent)
        if len(self._unchanged) == 1:
            self._try_changed_members()
        else:
            self._retest_hosts({each.client for each in _rejections(seen) if self._is_new(each)})

    # ---- the scopes

    def _begin(self) -> None:
        """Note which scopes renew, and which handshakes fail regardless of the change."""
        began = time.monotonic()
        self._read({})
        if self._scopes:
            seen = self._members.handshakes([*self._changed, *self._unchanged], self._hosts)
            former = [each for name in self._changed for each in seen[name].rejected_before]
            for name in self._unchanged:
                failed = (*seen[name].rejected, *seen[name].rejected_before)
                former += [each for each in failed if each.age < RECENT_SECONDS]
            self._failed_before = {(each.client, each.detail) for each in former}
        if self._scopes and len(self._unchanged) > 1:
            scopes = [*self._scopes.values()]
            cycles = {
                each.prefix: each.renewal_seconds(each.leading) for each in scopes if each.leading
            }
            due = {prefix: each for prefix, each in cycles.items() if each < _LONGEST_WAIT}
            renewing = due.keys() & self._read(due)
            self._renewing = [each for each in scopes if each.prefix in renewing]
        self._began = began

    def _await_renewals(self) -> list[Scope]:
        """Wait for renewals, and return the scopes that have stopped renewing.

        The wait is long enough for a failover within Patroni, up to `_LONGEST_WAIT`.
        """
        seconds = {
            each.prefix: min(each.ttl + each.loop_wait + each.retry_timeout, _LONGEST_WAIT)
            for each in self._renewing
            if each.prefix in self._scopes
        }
        stopped = seconds.keys() - self._read(seconds)
        return [each for each in self._scopes.values() if each.prefix in stopped]

    def _read(self, seconds: Mapping[str, float]) -> Collection[str]:
        """Update the watched scopes, and return the prefixes of those that renew in time."""
        found = self._members.watch_renewals(self._unchanged[-1], seconds)
        self._doubt = found.reading.doubt
        if not found.reading.is_current:
            raise UnprovenError(self._doubt)
        if found.has_alarm:
            # Let the update go on without proof, because it may be what ends the alarm.
            raise UnprovenError("etcd has an alarm")
        for scope in judge.running(found.reading):
            if scope.prefix not in self._proven and self._must_protect(scope):
                self._scopes[scope.prefix] = scope
            else:
                self._scopes.pop(scope.prefix, None)
        return found.renewing

    def _must_protect(self, scope: Scope) -> bool:
        is_accepted = judge.may_harm(scope.prefix, self._settings.accept_demotion)
        return judge.harms(self._harm_to(scope.prefix), scope) and not is_accepted

    @property
    def _hosts(self) -> set[str]:
        return {host for scope in self._scopes.values() for host in _hosts_of(scope)}

    # ---- the handshakes

    def _check_handshakes(self) -> dict[str, Handshakes]:
        """Return the changed members' handshakes. Raises RejectedError for a new failure."""
        seen = self._members.handshakes(self._changed, self._hosts)
        for name, member in seen.items():
            if failed := [each for each in self._recent_rejections(member) if self._is_new(each)]:
                raise self._rejected_error(name, failed)
        return seen

    def _recent_rejections(self, member: Handshakes) -> list[Rejection]:
        seconds = time.monotonic() - (self._began or 0)
        return [each for each in member.rejected if each.age < seconds]

    def _is_new(self, failed: Rejection) -> bool:
        """Return whether a failed handshake can be blamed on the change.

        Failures that occurred before the change, or without any certificate, do not count. Nor does
        a revoked certificate, because the revocation may be meant for another program on the host.
        """
        is_known = (failed.client, failed.detail) in self._failed_before
        return not is_known and failed.detail not in {REVOKED, NO_CERTIFICATE}

    def _rejected_error(self, name: str, failed: Sequence[Rejection]) -> RejectedError:
        hosts = {each.client for each in failed}
        scopes = [each for each in self._scopes.values() if hosts & _hosts_of(each)]
        return RejectedError(scopes, name, sorted(hosts), failed[0].detail)

    def _divert(self, name: str, hosts: Collection[str]) -> set[str]:
        """Reset the hosts' connections to a member, and return the hosts that come right back."""
        member = self._members.handshakes([name], hosts, DIVERT)[name]
        if member.fault:
            raise UnprovenError(f"{name} cannot reset connections: {member.fault}")
        return {*member.returned}

    def _retest_hosts(self, hosts: Collection[str]) -> None:
        """Test the hosts that an earlier update saw rejected, because they may be fixed by now."""
        for name in [*self._unchanged] * _ROUNDS if hosts else ():
            self._divert(name, hosts)
            self._check_handshakes()

    def _try_changed_members(self) -> None:
        """Make Patroni try the changed members.

        The replicas go first: if they fail, the primaries need not be disturbed.
        """
        leaders = [each.leading for each in self._scopes.values() if each.leading]
        primaries = {host for each in leaders for host in each.hosts}
        self._move_hosts(self._hosts - primaries)
        moved = self._move_hosts(primaries)
        if unseen := [each.name for each in leaders if moved.isdisjoint(each.hosts)]:
            # Do not stop the update. A connection reveals only its host, so one that returned to
            # the unchanged member may belong to a program other than Patroni.
            raise UnprovenError(f"it is unknown which member Patroni on {unseen[0]} uses")

    def _move_hosts(self, hosts: set[str]) -> set[str]:
        """Move hosts from the last unchanged member to the others. Return those that arrive."""
        if not hosts:
            return set()
        (last,) = self._unchanged
        if not self._restarts:
            self._reconnect(hosts)
        pending, staying = hosts, hosts
        for _ in range(_ROUNDS):
            returned = self._divert(last, pending)
            staying = staying & returned
            seen = self._check_handshakes()
            arrived = {host for each in seen.values() for host in each.connected} - returned
            # Try the remaining hosts again. On a busy machine, Patroni may reconnect only after the
            # member has stopped resetting its connections.
            pending = pending - arrived
            if not pending:
                break
        if staying:
            self._check_returning_hosts(staying, seen)
        return arrived

    def _reconnect(self, hosts: set[str]) -> None:
        """Make the hosts reconnect to all members, so that they do new TLS handshakes.

        Raises UnprovenError if even the unchanged member rejects them, and RejectedError if a
        changed member does.
        """
        seen = self._members.handshakes([*self._changed, *self._unchanged], hosts, RECONNECT)
        for each in filter(self._is_new, self._recent_rejections(seen[self._unchanged[0]])):
            raise UnprovenError(f"handshakes with {each.client} fail without this change too")
        self._check_handshakes()

    def _check_returning_hosts(self, hosts: set[str], seen: Mapping[str, Handshakes]) -> None:
        """Raise RejectedError if changed members may have rejected the returning hosts."""
        for name, member in seen.items():
            failed = [each for each in self._recent_rejections(member) if each.client in hosts]
            if failed := [each for each in failed if each.detail != NO_CERTIFICATE]:
                raise self._rejected_error(name, failed)
        if self._settings.log_level in {"error", "panic", "fatal"}:
            failed = [Rejection(HANDSHAKE, each) for each in hosts]
            raise self._rejected_error(self._changed[0], failed)


def _hosts_of(scope: Scope) -> set[str]:
    return {host for server in scope.servers for host in server.hosts}


def _rejections(seen: Mapping[str, Handshakes]) -> Iterable[Rejection]:
    return (each for member in seen.values() for each in member.rejected)
