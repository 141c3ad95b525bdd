"""Pure checks that all members of a Patroni scope have moved from an old etcd to a new one."""

import shlex
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass

from etcd_component.advice.remedy import UP, Action, Edit, EditKind, Remedy, by_hand
from etcd_component.shared.machine.finding import MachineFinding
from etcd_component.shared.patroni.scope import Scope, slot_name

_SWITCH = "`etcd-cluster help move-patroni/switch-patroni`"
_BY_HAND = "`etcd-cluster help move-patroni/if-the-old-etcd-cannot-be-read`"


@dataclass(frozen=True, slots=True)
class ScopeMove:
    """What is known about one scope, or one group of Citus."""

    old: Sequence[Scope]
    """The scope as the old etcd has it. There is at least one entry, and there may be several,

    because the keys may exist in both the v2 and the v3 API.
    """
    new: Scope
    """The scope in the new cluster. Only its prefix is set if that cluster has no keys for it."""
    expected: int | None = None
    """The number of the scope's members from `--members`, if given; 0 for an unused scope."""
    missing_client: str = ""
    """The prefix for which a client must be declared; empty if a declared user may write there."""
    elsewhere: Sequence[str] = ()
    """Other prefixes, found only in the new cluster, whose keys belong to the same PostgreSQL."""

    @property
    def arrived(self) -> set[str]:
        """The names of the members in the new cluster."""
        return {server.name for server in self.new.servers}

    @property
    def left(self) -> set[str]:
        """The names of the members that still have a key in the old etcd."""
        names = {server.name for scope in self.old for server in scope.servers}
        return names | {scope.leader for scope in self.old if scope.leader}

    @property
    def absent(self) -> set[str]:
        """The slot names of members that a leader has recorded, but that are in neither etcd."""
        known = {name for scope in (*self.old, self.new) for name in scope.known}
        return known - {*map(slot_name, self.arrived | self.left)}

    @property
    def is_unused(self) -> bool:
        """Whether the user says that the scope has no members, and both etcds agree."""
        return self.expected == 0 and not (self.arrived or self.left)


def find_obstacles(move: ScopeMove) -> list[MachineFinding]:
    """Return the reasons why Patroni must not be resumed, the most urgent first."""
    if move.is_unused:
        return []
    if len({scope.system_id for scope in move.old if scope.servers} - {""}) > 1:
        problem = "different PostgreSQL clusters have this prefix in the old etcds"
        return [
            MachineFinding(problem, by_hand(Action.LOOK, f"check each by hand, as in {_BY_HAND}"))
        ]
    on_the_way = [*_check_old_etcd(move), *_check_absent_members(move)]
    # Check the pause and the declared client only while some members have yet to move.
    preconditions = [*_check_pause(move), *_check_client(move)] if on_the_way else []
    return [*_check_primaries(move), *preconditions, *on_the_way, *_check_new_scope(move)]


def summary(move: ScopeMove) -> str:
    """Return the summary text for a scope without obstacles."""
    if move.is_unused:
        return "it is out of use, and has no member in either etcd."
    leader = f", {move.new.leader} leads" if move.new.leader else ""
    text = f"{_names(move.arrived)} arrived{leader}, and no member is left in the old etcd."
    if move.absent:
        text += f" By --members, these are no longer members: {_names(move.absent)}."
    return text if move.new.is_paused else f"{text} It is not paused."


def _check_primaries(move: ScopeMove) -> Iterator[MachineFinding]:
    servers = (server for scope in (*move.old, move.new) for server in scope.servers)
    primaries = {server.name for server in servers if server.is_primary and server.is_running}
    if len(primaries) > 1:
        yield MachineFinding(
            f"SEVERAL PRIMARIES take writes: {_names(primaries)}",
            by_hand(
                Action.OTHER,
                "at once, stop Patroni and then PostgreSQL on all but the one that applications"
                " use",
            ),
        )


def _check_pause(move: ScopeMove) -> Iterator[MachineFinding]:
    if any(scope.servers and not _is_paused(scope) for scope in move.old):
        yield MachineFinding(
            "it is not paused in the old etcd, where a replica is promoted once the primary leaves",
            by_hand(
                Action.OTHER,
                "run `patronictl pause --wait` on one of its servers that still uses the old etcd",
            ),
        )
    if move.arrived and not _is_paused(move.new):
        yield MachineFinding(
            "the pause has not carried over to the new cluster",
            by_hand(
                Action.OTHER,
                "run `patronictl pause --wait` on one of its servers that uses the new cluster",
            ),
        )
    elif move.new.is_paused is False:
        yield MachineFinding(
            "the new cluster has its configuration without the pause, which ends the pause of each"
            " member that arrives",
            by_hand(
                Action.OTHER,
                "on a node of the new cluster, run `etcd-node etcdctl --user root del --prefix"
                f" {shlex.quote(move.new.prefix)}`",
            ),
        )


def _is_paused(scope: Scope) -> bool:
    return scope.is_paused is not False and all(server.is_paused for server in scope.servers)


def _check_client(move: ScopeMove) -> Iterator[MachineFinding]:
    if move.missing_client:
        fix = Remedy(
            "add one of the kind patroni with the prefix {prefix} to {clients}, and run {up}",
            clients=Edit("etcd_clients", EditKind.SET),
            up=UP,
            prefix=move.missing_client,
        )
        yield MachineFinding("the new cluster has no client for it", fix)


def _check_old_etcd(move: ScopeMove) -> Iterator[MachineFinding]:
    if staying := move.left - move.arrived:
        yield MachineFinding(
            f"only in the old etcd: {_names(staying)}", by_hand(Action.OTHER, f"follow {_SWITCH}")
        )
    if both := move.left & move.arrived:
        ttl = max(scope.ttl for scope in move.old)
        yield MachineFinding(
            f"in both etcds: {_names(both)}",
            by_hand(
                Action.OTHER,
                f"check again in {ttl} seconds, when keys that Patroni no longer renews have"
                " expired",
            ),
        )


def _check_absent_members(move: ScopeMove) -> Iterator[MachineFinding]:
    seen, flag = len(move.arrived | move.left), f"--members {move.new.prefix}="
    start = by_hand(
        Action.LOOK, f"read Patroni's log on the missing servers, and start it as in {_SWITCH}"
    )
    if move.expected is not None:
        if seen < move.expected:
            which = f" ({_names(move.absent)})" if move.absent else ""
            count = f"{move.expected - seen} of {move.expected} members"
            yield MachineFinding(f"in neither etcd: {count}{which}", start)
        elif seen > move.expected:
            yield MachineFinding(
                f"it has {seen} members, not {move.expected}",
                by_hand(Action.OTHER, f"correct {flag}NUMBER"),
            )
    elif not seen:
        yield MachineFinding(
            "it has no member in either etcd", start + f"; if it is unused, add {flag}0"
        )
    elif move.absent:
        fix = start + f"; if they are gone for good, add {flag}{seen}"
        yield MachineFinding(f"in neither etcd: {_names(move.absent)}", fix)
    elif not all(scope.roster for scope in move.old):
        yield MachineFinding(
            "the old etcd has no list of its members, so a stopped Patroni would go unnoticed",
            by_hand(Action.OTHER, f"count its servers, and add {flag}NUMBER"),
        )


def _check_new_scope(move: ScopeMove) -> Iterator[MachineFinding]:
    new = move.new
    if move.elsewhere:
        yield MachineFinding(
            f"its PostgreSQL appears under {_names(move.elsewhere)} in the new cluster",
            by_hand(
                Action.OTHER,
                "while Patroni is paused, give it back its `namespace` and `scope`, and restart it",
            ),
        )
    if not move.arrived:
        return
    systems = {scope.system_id for scope in move.old} - {""}
    if systems and new.system_id not in {"", *systems}:
        yield MachineFinding(
            f"in the new cluster, these keys belong to another PostgreSQL ({new.system_id})",
            by_hand(
                Action.OTHER,
                "two PostgreSQL clusters cannot share a prefix, so move this one to another etcd",
            ),
        )
    leader = next((server for server in new.servers if server.name == new.leader), None)
    if all(scope.is_standby for scope in move.old):
        if new.is_paused is None:
            yield MachineFinding(
                "it is a standby cluster, which may not write its configuration while paused",
                by_hand(
                    Action.OTHER, "copy that as in `etcd-cluster help move-patroni/special-cases`"
                ),
            )
    elif leader is None or not (leader.is_running and leader.is_primary):
        yield MachineFinding(
            "it has no leader in the new cluster, so a resume could promote a replica",
            by_hand(
                Action.LOOK,
                f"check that PostgreSQL runs on the primary, and follow {_SWITCH} there",
            ),
        )
    elif new.is_paused is None:
        fix = by_hand(
            Action.LOOK,
            f"check again in {new.ttl} seconds, then read Patroni's log on {new.leader}",
        )
        yield MachineFinding("its leader has not yet written its configuration", fix)


def _names(names: Iterable[str]) -> str:
    return ", ".join(sorted(names))
