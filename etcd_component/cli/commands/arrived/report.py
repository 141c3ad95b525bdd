"""Builds the report of `etcd-cluster arrived` from the machines' answers. Performs no I/O."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field

from etcd_component.advice.remedy import Action, Command, Remedy, by_hand
from etcd_component.advice.text import Text, join
from etcd_component.etcd_api.auth import NO_END, prefix_end
from etcd_component.model import ROOT
from etcd_component.shared.adoption.contents import ClusterKeys
from etcd_component.shared.machine.finding import MachineFinding
from etcd_component.shared.patroni.scope import Scope, client_prefix
from etcd_component.status.collect.access import UsersAndRoles
from etcd_component.status.discovery import patroni_migration
from etcd_component.status.discovery.patroni_scopes import (
    MachineAnswer,
    report_failed_reads,
    scopes_in,
)

_STAY_PAUSED = "Do not resume Patroni, and keep the old etcd running."


@dataclass(frozen=True, slots=True)
class Question:
    """What to check, according to the command line and the stack."""

    expected: Mapping[str, int] = field(default_factory=dict)
    """The expected number of Patroni members, by the scope's prefix."""
    only: tuple[str, ...] = ()
    """The prefixes to check; empty for all."""
    access: UsersAndRoles | None = None
    """The etcd users and roles that the stack declares for the new cluster."""


def report(
    old: Sequence[MachineAnswer], new: Sequence[MachineAnswer], question: Question
) -> tuple[list[str], bool]:
    """Return the lines to print, and whether Patroni may be resumed."""
    if blind := [*_find_old_etcd_problems(old, question), *_find_new_cluster_problems(new)]:
        return ["It is not known where Patroni is:", *map(_item, blind), _STAY_PAUSED], False
    lines: list[str] = [
        Text("{address} was not asked: {error}.", address=each.node.address, error=each.error)
        for each in old
        if each.error
    ]
    moves = [*_moves(scopes_in(_stores(old)), scopes_in(_stores(new)), question)]
    for move in moves:
        findings = patroni_migration.find_obstacles(move)
        state = "NOT READY" if findings else patroni_migration.summary(move)
        lines += [f"{move.new.prefix}: {state}", *map(_item, findings)]
    if any(map(patroni_migration.find_obstacles, moves)):
        return [*lines, _STAY_PAUSED], False
    if not any(move.arrived for move in moves):
        return [*lines, f"No member has arrived. {_STAY_PAUSED}"], False
    is_paused = any(move.new.is_paused for move in moves)
    step = "Run `patronictl resume` for each paused scope." if is_paused else "None is paused."
    limit = " Other scopes were not checked, and may need the old etcd." if question.only else ""
    return [*lines, f"These scopes have arrived. {step}{limit}"], True


def _item(finding: MachineFinding) -> str:
    return Text("  - {problem}. Fix: {fix}.", problem=finding.problem, fix=finding.fix)


def _stores(machines: Sequence[MachineAnswer]) -> list[ClusterKeys]:
    return [store for machine in machines for store in machine.contents.stores]


def _reasons(machines: Sequence[MachineAnswer]) -> str:
    return join(
        "; ",
        (
            f"{each.node.address}: "
            + (each.error or next((store.error for store in _stores([each])), "it does not run"))
            for each in machines
        ),
    )


def _find_old_etcd_problems(
    machines: Sequence[MachineAnswer], question: Question
) -> Iterator[MachineFinding]:
    stores, elsewhere = _stores(machines), "if it is on other machines, name each with --old"
    if not stores:
        yield MachineFinding(
            "the old etcd was not found (" + _reasons(machines) + ")",
            by_hand(
                Action.OTHER,
                "if it is stopped, start it, because only there can a forgotten Patroni be seen;"
                f" {elsewhere}",
            ),
        )
        return
    holders = {
        store.cluster_id
        for store in stores
        if any(scope.prefix.startswith(question.only) for scope in store.scopes)
    }
    # With --scope, only the clusters that hold those scopes must be readable, so that an unrelated
    # etcd on these machines is no obstacle.
    if problems := report_failed_reads(
        [each for each in stores if each.cluster_id in holders] or stores
    ):
        for each in problems:
            yield MachineFinding(
                Text("the old etcd was not read: {why}", why=each.problem), each.fix
            )
        return
    prefixes = sorted({scope.prefix for scope in scopes_in(stores)})
    if not prefixes:
        fix = by_hand(
            Action.LOOK, f"look up the old etcd in Patroni's former configuration; {elsewhere}"
        )
        yield MachineFinding("the etcd on these machines has no keys of Patroni", fix)
        return
    whole = sorted({client_prefix(prefix, prefixes) for prefix in prefixes})
    for flag, given, known in (
        ("--members", question.expected, prefixes),
        ("--scope", question.only, whole),
    ):
        for prefix in sorted({*given} - {*known}):
            fix = by_hand(Action.OTHER, f"write one of {', '.join(known)}")
            yield MachineFinding(f"{flag}: the old etcd has no scope {prefix}", fix)


def _find_new_cluster_problems(machines: Sequence[MachineAnswer]) -> Iterator[MachineFinding]:
    if all(store.error for store in _stores(machines)):
        problem = "the new cluster was not read (" + _reasons(machines) + ")"
        yield MachineFinding(
            problem,
            Remedy("run {status}, and follow its advice", status=Command("etcd-cluster status")),
        )


def _moves(
    old: Sequence[Scope], new: Sequence[Scope], question: Question
) -> Iterator[patroni_migration.ScopeMove]:
    prefixes = sorted({scope.prefix for scope in old})
    strangers = [each for each in new if each.servers and each.prefix not in prefixes]
    for prefix in prefixes:
        needed = client_prefix(prefix, prefixes)
        if question.only and needed not in question.only:
            continue
        before = [scope for scope in old if scope.prefix == prefix]
        systems = {scope.system_id for scope in before} - {""}
        yield patroni_migration.ScopeMove(
            before,
            next((scope for scope in new if scope.prefix == prefix), Scope(prefix)),
            question.expected.get(prefix),
            "" if _has_user(question.access or UsersAndRoles(), needed) else needed,
            [each.prefix for each in strangers if each.system_id in systems],
        )


def _has_user(access: UsersAndRoles, prefix: str) -> bool:
    """Return whether a declared user may read and write all keys under the prefix.

    The role root does not count, because the etcd users of this package's own systemd timers have
    that role, and Patroni does not log in as those users.
    """
    first = prefix.encode(errors="surrogateescape")
    spans = (
        permission.span
        for roles in access.users.values()
        for role in roles - {ROOT}
        for permission in access.roles.get(role, ())
        if permission.access == "readwrite"
    )
    return any(key <= first and (end == NO_END or prefix_end(first) <= end) for key, end in spans)
