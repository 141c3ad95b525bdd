"""Checks that each Patroni in `hosts` can log in again before an update ends its token.

Patroni lives on its token, so a wrong login shows only then, and demotes the primary at once. A
pause would only defer that, and so waives nothing here.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from etcd_component.advice.codes import Coded
from etcd_component.advice.remedy import UP, Action, Remedy, by_hand
from etcd_component.advice.text import Text, join
from etcd_component.model import Client
from etcd_component.model.words import join_words
from etcd_component.plan.delivery import tokens, verification
from etcd_component.plan.observations import LoginsView
from etcd_component.plan.patroni.instructions import accepting
from etcd_component.plan.problem import Problem
from etcd_component.plan.types import ClusterPlan, StackPlan
from etcd_component.shared.patroni.acceptance import is_accepted
from etcd_component.shared.patroni.scope import Scope, ScopesReading, Server
from etcd_component.shared.protocol.delivery import (
    PASSWORD,
    USER,
    ClientProgram,
    DeliveryReport,
    StoredLogin,
)

_NEXT_LINE = ".\n  "


@dataclass(frozen=True, slots=True)
class LivePatroni:
    """A Patroni that renews its key, as its server reports it to one client."""

    client: str
    address: str
    scope: Scope
    login: StoredLogin
    report: DeliveryReport

    @property
    def program(self) -> ClientProgram:
        """Its settings. If the server could not compare them, they have only the reason."""
        own = (e for e in self.report.programs if e.member_key == self.login.member)
        unknown = ClientProgram(problem=self.report.error)
        return max(own, key=lambda each: each.is_running, default=unknown)

    @property
    def fault(self) -> str:
        """Why it may be locked out, as a clause; empty if it is safe or etcd has not answered."""
        login, who = self.login, f"Patroni on {self.address}"
        if login.is_loaded and self.program.is_foreign:
            return ""  # It was started with another etcd, and its key here is about to expire.
        if login.is_rejected:
            return f"the stored login of {who} fails ({login.error})"
        if login.is_loaded or login.error:
            return ""
        return f"{who} was not seen to load its files since they changed"


def renewing(client: Client, reading: ScopesReading) -> dict[str, tuple[Scope, Server]]:
    """Return the members of a client's scopes that still renew their keys, by those keys."""
    return {
        f"{scope.prefix}members/{member.name}": (scope, member)
        for scope in verification.scopes_of(client.kind, client.permission.key, reading)
        for member in scope.servers
        if not scope.is_silent(member)
    }


def to_mend(stack: StackPlan, plan: ClusterPlan) -> list[LivePatroni]:
    """Return those that get the recorded files and a reload before the steps."""
    seen = stack.observed.logins.get(plan.cluster.name, LoginsView())
    return [e for e in _patronis(plan, seen) if e.fault and not _way_out(stack, seen, e)]


def refusals(stack: StackPlan) -> Iterator[Problem]:
    """Refuse to end the token of a Patroni that the update cannot mend, or has failed to."""
    for plan, seen in _observed(stack):
        if held := [e for e in _unmended(stack, plan, seen) if _holds_up(plan, seen, e)]:
            scopes = sorted({each.scope.name for each in held})
            text = Coded(
                "stored-login-unsafe",
                "this update makes Patroni in {scopes} log in again, and it demotes its primary if"
                " that fails",
                scopes=join_words(scopes),
            )
            accept = accepting(scopes, plan.cluster.settings.accept_demotion)
            last = "A pause does not help. To accept the demotion, set " + accept
            renew = "If the client needs a new certificate, first run an update without this edit"
            ways = [renew] if seen.is_mended and any(e.login.is_rejected for e in held) else []
            lines = join(_NEXT_LINE, [_advice(stack, seen, held), *ways, last])
            yield Problem(plan.place, text, by_hand(Action.DECIDE, lines))


def warnings(stack: StackPlan) -> Iterator[Problem]:
    """Name each Patroni that the update goes on without, and each login that it has not tried."""
    for plan, seen in _observed(stack):
        if left := _unmended(stack, plan, seen):
            text = Coded(
                "stored-login-left",
                "this update goes on, although Patroni demotes its primary in {scopes} if it"
                " cannot log in again",
                scopes=join_words(sorted({each.scope.name for each in left})),
            )
            advice = by_hand(Action.DECIDE, _advice(stack, seen, left))
            yield Problem(plan.place, text, advice, is_warning=True)
        if reasons := [seen.skipped] if seen.skipped else [*_untried(plan, seen)]:
            text = Coded(
                "stored-login-unchecked",
                "it was not checked that each Patroni in `hosts` can log in again: {reasons}",
                reasons=join("; ", dict.fromkeys(reasons)),
            )
            demotion = "A Patroni whose login fails demotes its primary. "
            harm = demotion if _is_at_risk(stack, plan) else ""
            check = by_hand(Action.LOOK, harm + "`etcd-cluster status` tries their logins")
            yield Problem(plan.place, text, check, is_warning=True, separator=". ")


def _is_at_risk(stack: StackPlan, plan: ClusterPlan) -> bool:
    """A restore has its own warning, and with unknown arguments the update tries the logins."""
    return tokens.may_end(stack, plan) and not (plan.restore or stack.configuration.unknown)


def _observed(stack: StackPlan) -> list[tuple[ClusterPlan, LoginsView]]:
    return [(stack.cluster(name), seen) for name, seen in stack.observed.logins.items()]


def _patronis(plan: ClusterPlan, seen: LoginsView) -> list[LivePatroni]:
    """Return each one once. Of two clients on its server, the one that can reach it counts."""
    found = [
        LivePatroni(client.name, address, members[login.member][0], login, report)
        for client in tokens.patroni_clients(plan)
        if (members := renewing(client, seen.reading))
        for address, report in seen.reports.get(client.name, {}).items()
        for login in report.stored_logins
    ]
    found.sort(key=lambda each: not each.program.problem)
    return [*{(each.address, each.login.member): each for each in found}.values()]


def _unmended(stack: StackPlan, plan: ClusterPlan, seen: LoginsView) -> list[LivePatroni]:
    return [e for e in _patronis(plan, seen) if e.fault and _way_out(stack, seen, e)]


def _holds_up(plan: ClusterPlan, seen: LoginsView, patroni: LivePatroni) -> bool:
    if seen.is_recovery or is_accepted(patroni.scope.prefix, plan.cluster.settings.accept_demotion):
        return False
    # Without recorded files no update can watch a reload, so a refusal would have no way out.
    return patroni.login.is_rejected or patroni.client in seen.deliverable


def _way_out(stack: StackPlan, seen: LoginsView, patroni: LivePatroni) -> str:
    """Return what a person must do, which restarts no member; empty if the update can mend it."""
    program, client = patroni.program, patroni.client
    file = program.config or "its configuration"
    if patroni.login.is_renamed:
        return f"Put the namespace, scope and name of {patroni.login.member} back into {file}"
    if program.is_foreign or patroni.login.may_lead_elsewhere:
        return (
            f"The settings in {file} do not lead to this cluster, and were left alone. Put the"
            f" endpoints {', '.join(seen.bundles[client].endpoints)} and the login of {client}"
            " (`etcd-cluster outputs --show-secrets` has it) back into its `etcd3` section, delete"
            " that of any other DCS, and reload Patroni"
        )
    correct = f"Correct {file} and the files that it names, and reload Patroni"
    if client not in seen.deliverable:
        return f"The state has no login of {client} that etcd accepts. {correct}"
    has_other_login = not {USER, PASSWORD}.isdisjoint(program.settings.differs)
    if program.problem and (has_other_login or not program.is_running):
        return program.problem
    if stack.run.is_limited and not seen.is_recovery:
        return Remedy("Run {up} without --target and --exclude, which mends that first", up=UP)
    return (_failure(patroni) or correct) if seen.is_mended else ""


def _failure(patroni: LivePatroni) -> str:
    """Return why the recorded files and a reload have not helped, with the fix, if known."""
    if error := patroni.report.error:
        return error
    if patroni.program.needs_restart:
        return "It was started with other paths of its certificates, so restart it in a pause"
    return patroni.program.problem


def _advice(stack: StackPlan, seen: LoginsView, patronis: Sequence[LivePatroni]) -> str:
    lines = (Text("{fault}. {way}", fault=e.fault, way=_way_out(stack, seen, e)) for e in patronis)
    return join(_NEXT_LINE, lines)


def _untried(plan: ClusterPlan, seen: LoginsView) -> Iterator[str]:
    found = _patronis(plan, seen)
    for each in found:
        if each.login.error and not each.login.is_rejected:
            yield f"the login from {each.address} has no result ({each.login.error})"
    tried = {each.login.member for each in found}
    for client in tokens.patroni_clients(plan):
        members = renewing(client, seen.reading)
        if missing := [member.name for key, (_, member) in members.items() if key not in tried]:
            yield f"no server has reported on {join_words(missing)}"
            for address, report in seen.reports.get(client.name, {}).items():
                unread = (each.problem for each in report.programs if not each.name)
                # The warning about the server has the cause and the fix.
                error = report.error if report.has_answered else "it could not be inspected"
                yield from (f"{address}: " + each for each in (error, *unread) if each)
