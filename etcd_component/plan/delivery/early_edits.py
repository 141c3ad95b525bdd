"""Refusals and warnings for edits that come before the clients' machines are ready for them.

The *servers* of a client are its `hosts`, such as Patroni's database servers. The checks before an
update (the review) inspect them. An *invalidation* is an edit that makes a CA or a certificate stop
working at once. An *obstacle* is one reason why a server may not survive such an edit.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace

from etcd_component.advice import clients as table
from etcd_component.advice.codes import Coded
from etcd_component.advice.message import Message, Rank
from etcd_component.advice.remedy import Action, by_hand
from etcd_component.advice.text import Text, join
from etcd_component.model import Client
from etcd_component.plan.delivery import coverage, invalidations, lockouts, verification
from etcd_component.plan.delivery.invalidations import Invalidation
from etcd_component.plan.delivery.verification import Reason, Reports, ServerObstacle, Successor
from etcd_component.plan.observations import PatroniView
from etcd_component.plan.patroni.instructions import note_blocked_recovery, setting_to_accept
from etcd_component.plan.patroni.risk import RESUME
from etcd_component.plan.pki import trust_change
from etcd_component.plan.types import ClusterPlan, StackPlan
from etcd_component.shared.access.hold import lasting_user
from etcd_component.shared.patroni.scope import ScopesReading
from etcd_component.shared.protocol.delivery import (
    CERTIFICATE,
    TRUST,
    DeliveryReport,
    FoundSettings,
)
from etcd_component.text.words import join_words

_NEXT_LINE = ".\n  "
_UNREAD = PatroniView(ScopesReading(error="they were not read"))
_HELD = frozenset({table.PASSWORD, table.REMOVED_USER})
_END_LOGINS = _HELD | {table.ROOT_PASSWORD, table.LOST_PERMISSIONS, table.PRUNING}


def needs_inspection(plan: ClusterPlan) -> bool:
    """Return whether the review must inspect the servers of clients.

    It must if the edit ends a login, a certificate or a CA that the servers may use, and the update
    is not sure to keep that credential valid until they have switched.
    """
    has_patroni = any(each.kind == table.PATRONI for each in plan.delivery.clients)
    ends_login = any(
        each.need in _END_LOGINS
        and table.PATRONI in (each.by_hand if each.need in _HELD else each.kinds)
        for each in plan.client_needs
    )
    may_matter = (has_patroni and ends_login) or lockouts.are_predicted(plan)
    return (may_matter and invalidations.may_wait_for_servers(plan)) or bool(
        invalidations.find_all(plan)
    )


def refusals(stack: StackPlan) -> Iterator[Message]:
    """Refuse to end a CA or a certificate until each server is seen to work without it."""
    for plan in stack.clusters:
        seen = Evidence(stack, plan)
        for invalidation in seen.invalidations:
            if found := seen.blocking_obstacles(invalidation):
                text = Coded(
                    "client-servers-not-ready",
                    "it is too early for this edit, by which {event}",
                    event=invalidation.event,
                )
                lines = join(
                    _NEXT_LINE, [*map(str, found), *_ways_out(plan, seen, invalidation, found)]
                )
                yield Message.refusal(
                    plan.place, text, by_hand(Action.DECIDE, "these are not ready:\n  " + lines)
                )


def warnings(stack: StackPlan) -> Iterator[Message]:
    """Warn of the servers that an edit may lock out, if the edit is not refused.

    That is the case if the user has accepted a demotion, or if some member has the edit already.
    """
    for plan in stack.clusters:
        seen = Evidence(stack, plan)
        for invalidation in seen.invalidations:
            if found := seen.find_obstacles(invalidation):
                steps = Text(
                    "Correct that, and run {pulumi:up} until it names no server. Until then Patroni"
                    " demotes its primary there unless it is paused. {resume}.",
                    resume=RESUME,
                )
                lines = by_hand(Action.DECIDE, join(_NEXT_LINE, [*map(str, found), steps]))
                text = Coded(
                    "client-servers-left-behind",
                    "{event}, although these are not ready, and may be locked out:",
                    event=invalidation.event,
                )
                yield Message.warning(plan.place, text, lines, rank=Rank.URGENT)


class Evidence:
    """The answers from the servers of one cluster's clients. Empty if they were not inspected."""

    def __init__(self, stack: StackPlan, plan: ClusterPlan) -> None:
        """Take the observations of the review."""
        self._plan = plan
        self._reports = stack.observed.servers.get(plan.cluster.name, {})
        self.view = stack.observed.patroni.get(plan.cluster.name, _UNREAD)
        self.invalidations = invalidations.find_all(plan) if self._reports else []

    def blocking_obstacles(self, invalidation: Invalidation) -> list[ServerObstacle]:
        """Return the obstacles for which the edit is refused."""
        found = [] if invalidation.has_begun else self.find_obstacles(invalidation)
        accepted = self._plan.cluster.settings.accept_demotion
        return [each for each in found if not verification.is_waived(each, accepted)]

    def find_obstacles(self, invalidation: Invalidation) -> list[ServerObstacle]:
        """Return the obstacles of all clients that the edit may cut off."""
        found = {
            each.text: each
            for client in self._plan.delivery.clients
            if client in invalidation.suspects or self._is_cut_off(client, invalidation)
            for each in self._obstacles_of(client, invalidation)
        }
        return [*found.values()]

    def proven_scopes(self) -> frozenset[str]:
        """Return the prefixes of the scopes verified to keep working after a change of TLS."""
        if not self.invalidations or not trust_change.depends_only_on_files(self._plan):
            return frozenset()
        clients = self._plan.delivery.clients
        return self._scopes_without(
            [o for e in self.invalidations for c in clients for o in self._obstacles_of(c, e)]
        )

    def scopes_with_own_login(self) -> frozenset[str]:
        """Return the prefixes of the scopes verified to log in as a client with `hosts`."""
        return self._scopes_without(self._login_obstacles()) if self._reports else frozenset()

    def unverified_logins(self, prefix: str) -> tuple[str, ...]:
        """Return why servers of a scope are not verified to log in as a client with `hosts`."""
        found = self._login_obstacles() if self._reports else ()
        return tuple(dict.fromkeys(str(each) for each in found if prefix in each.prefixes))

    def logins_in_use(self, prefix: str) -> set[tuple[str, str]]:
        """Return the etcd user and the server's address of each running Patroni of a scope."""
        return {
            (lasting_user(program.settings.user), address)
            for reports in self._reports.values()
            for address, report in reports.items()
            for program in verification.own_programs([report])
            if program.is_running and program.prefix == prefix
        }

    def _login_obstacles(self) -> list[ServerObstacle]:
        clients = (each for each in self._plan.delivery.clients if each.kind == table.PATRONI)
        return [
            each
            for c in clients
            for each in self._find_unverified(c, self._reports, Successor.LOGIN)
        ]

    def _scopes_without(self, found: Sequence[ServerObstacle]) -> frozenset[str]:
        delivered = frozenset(each.prefix for each in self._delivered_scopes().scopes)
        return delivered.difference(*(each.prefixes for each in found))

    def _delivered_scopes(self) -> ScopesReading:
        """Return Patroni's keys without the scopes whose files the user copies by hand.

        Those scopes are checked separately.
        """
        reading = self.view.reading
        scopes = (
            each for each in reading.scopes if coverage.delivering_clients(self._plan, each.prefix)
        )
        return replace(reading, scopes=tuple(scopes))

    def _is_cut_off(self, client: Client, invalidation: Invalidation) -> bool:
        programs = verification.own_programs(self._reports[client.name].values())
        return any(p.settings.certificate and not invalidation.spares(p.settings) for p in programs)

    def _obstacles_of(self, client: Client, invalidation: Invalidation) -> list[ServerObstacle]:
        judged = {
            name: {
                address: _compare_with_edit(each, invalidation) for address, each in reports.items()
            }
            for name, reports in self._reports.items()
        }
        return self._find_unverified(client, judged, invalidation.successor)

    def _find_unverified(
        self, client: Client, reports: Mapping[str, Reports], successor: Successor
    ) -> list[ServerObstacle]:
        return verification.all_obstacles(
            verification.with_recorded_servers(client),
            reports[client.name],
            self._delivered_scopes() if client.kind == table.PATRONI else self.view.reading,
            successor,
            others=[report for each in reports.values() for report in each.values()],
        )


def _compare_with_edit(report: DeliveryReport, invalidation: Invalidation) -> DeliveryReport:
    """Return the report, with its certificates marked as outdated if the edit breaks them.

    The original report marks the certificates that differ from the state, even if they still work
    after the edit.
    """

    def compared(seen: FoundSettings) -> FoundSettings:
        others = tuple(each for each in seen.differs if each not in {CERTIFICATE, TRUST})
        lacking = () if invalidation.spares(seen) else (CERTIFICATE, TRUST)
        return replace(seen, differs=others + lacking)

    programs = tuple(replace(each, settings=compared(each.settings)) for each in report.programs)
    return replace(report, settings=compared(report.settings), programs=programs)


def _ways_out(
    plan: ClusterPlan, seen: Evidence, invalidation: Invalidation, found: Sequence[ServerObstacle]
) -> Iterator[str]:
    """Yield the pieces of advice on how to get past a refusal.

    A refused update writes no files on the servers, so only an update without the edit can bring
    the missing files.
    """
    if not invalidation.first_step and all(each.reason is Reason.UNKNOWN_SERVERS for each in found):
        yield "If that takes an update, leave this edit out of it"
    else:
        steps = filter(
            None, ("take back this edit", invalidation.first_step, Text("run {pulumi:up}"))
        )
        yield "To deliver what they lack, " + join_words(steps) + ". Then repeat the edit"
    yield from note_blocked_recovery(plan)
    if all(each.prefixes for each in found):
        names = {each.prefix: each.name for each in seen.view.reading.scopes}
        scopes = sorted({names.get(prefix, prefix) for each in found for prefix in each.prefixes})
        accept = setting_to_accept(scopes, plan.cluster.settings.accept_demotion)
        yield "To lock them out instead, accept a demotion with " + accept
