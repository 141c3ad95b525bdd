"""The rule that the closing Fix is not refused for Patroni's sake.

An update or a defragmentation may take a serving voter away only if that cuts no Patroni off
(`plan.patroni.rule`). This module describes the Fix and what the status has seen to
`plan.patroni.dangers`, and puts the cures first. No recovery is held up. Nothing here performs I/O.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, replace

from etcd_component.advice.database_servers import WITH_CONFIGURATION
from etcd_component.advice.remedy import DEFRAG, UP, Action, Edit, Manual, Step
from etcd_component.advice.text import Text, capitalise, join
from etcd_component.etcd_api.members import NOSPACE
from etcd_component.plan.delivery import login_verdicts, reachability, stored_logins, verification
from etcd_component.plan.delivery import reachability_problems as problems
from etcd_component.plan.delivery.login_verdicts import Patroni, Verdict
from etcd_component.plan.observations import LoginsView
from etcd_component.plan.patroni import dangers, judge
from etcd_component.plan.patroni.instructions import name_scopes, setting_to_accept
from etcd_component.plan.patroni.risk import RESUME
from etcd_component.plan.patroni.types import Departure, DepartureKind
from etcd_component.shared.operations.operations import Operation
from etcd_component.shared.patroni import learners
from etcd_component.shared.patroni.scope import Scope
from etcd_component.ssh.diagnosis.failures import Failure, Kind
from etcd_component.status.results import Report
from etcd_component.status.triage import least_destructive

_RESTART_ALL = frozenset({"etcd_quota", "etcd_version"})
_RECOVERIES = frozenset({Operation.CREATE, Operation.RESTORE, Operation.DESTROY})
"""The half-done operations whose update asks no database server."""


@dataclass(frozen=True, slots=True)
class _Refusal:
    """Why a command would be refused, and how to get past that."""

    reason: str
    scopes: Sequence[Scope]
    cure: Sequence[Step]
    other_ways: Sequence[str] = ()
    afterwards: Sequence[Step] = ()


def with_cure_first(steps: Sequence[Step], report: Report) -> list[Step]:
    """Return the steps, preceded by those without which their update or command is refused."""
    if (found := next(_find_refusals(steps, report), None)) is None:
        return [*steps]
    # A member's return waits for no database server, so leave the rest to the next Fix.
    if starts := least_destructive.starts(report):
        return starts
    serving = {row.name for row in report.rows if row.observed.healthy}
    if any(isinstance(each, Edit) and each.instance not in {"", *serving} for each in steps):
        return [each for each in steps if not (isinstance(each, Edit) and each.instance in serving)]
    accept = setting_to_accept((each.name for each in found.scopes), report.cluster.accept_demotion)
    ways = (*found.other_ways, "To accept the demotion instead, set " + accept)
    explanation = Text(
        "without that, the next step is refused, because {reason}. {ways}",
        reason=found.reason,
        ways=join(". ", map(capitalise, ways)),
    )
    return [*found.cure, Manual(Action.DECIDE, explanation), *steps, *found.afterwards]


def _find_refusals(steps: Sequence[Step], report: Report) -> Iterator[_Refusal]:
    if not (report.has_quorum and report.postgres):
        return
    edited = {each.parameter for each in steps if isinstance(each, Edit)}
    has_nospace = any(each.kind == NOSPACE for each in report.raised)
    if report.situation.under_way & _RECOVERIES or (has_nospace and DEFRAG in steps):
        return
    view, stopping = _logins_view(report), _stopping_voters(steps, report)
    changes_login = UP in steps and Operation.PASSWORD_ROTATION in report.situation.under_way
    restores = "etcd_restore" in edited
    is_read = view.reading.is_current
    # With unread keys, any other update may be the recovery that makes them readable again.
    if not (is_read or ((DEFRAG in steps or edited & _RESTART_ALL) and not report.raised)):
        return
    work = dangers.Work(
        [Departure(DepartureKind.STOP, (name,)) for name in stopping],
        report.voters,
        stops_all=restores,
    )
    ends_tokens = UP in steps and (stopping or changes_login or restores)
    members = [row.observed for row in report.rows]
    voters = {each.name: each.address for each in members if each.is_voter and each.healthy}
    facts = dangers.PatroniFacts(
        view.reading,
        [*report.cluster.patroni_clients.values()],
        # An update hides or promotes the stack's own learners before it stops a voter.
        [row.observed for row in report.rows if row.declared is None],
        _find_silent(view) if ends_tokens else (),
        reachability.from_probes(view, voters),
    )
    for danger in dangers.protected(dangers.find(work, facts), report.cluster.accept_demotion):
        # etcd stores no pause under an alarm, and the update that ends the alarm needs none.
        if not (report.raised and isinstance(danger, dangers.Outage | dangers.VisibleLearner)):
            yield _describe(danger, view, report)


def _describe(danger: dangers.Danger, view: LoginsView, report: Report) -> _Refusal:
    match danger:
        case dangers.UnreadKeys(scopes):
            words = f"correct why Patroni's keys cannot be read ({view.reading.doubt})"
            return _Refusal(
                "it could cost Patroni its primary", scopes, [Manual(Action.LOOK, words)]
            )
        case dangers.FailingLogins() | dangers.SilentServers():
            return _silent_servers(view, danger.patronis)
        case dangers.Outage(scopes):
            return _outage(scopes)
        case dangers.VisibleLearner(scopes, learner):
            reason = f"Patroni can pick the learner {learner.name}"
            return _Refusal(reason, scopes, learners.advise_on_unmanaged(learner).steps)
        case dangers.LastVoter():
            return _last_voter(danger, view, report)


def _stopping_voters(steps: Sequence[Step], report: Report) -> list[str]:
    """Return the serving voters that these steps restart, remove or pause."""
    edits = [each for each in steps if isinstance(each, Edit)]
    is_for_all = DEFRAG in steps or any(each.parameter in _RESTART_ALL for each in edits)
    names = {each.instance for each in edits if each.parameter == "etcd_repair"}
    if UP in steps and report.situation.under_way:
        members = report.cluster.members
        is_joining = Operation.GROW in report.situation.under_way
        names |= {
            each.name
            for each in members
            if each.files and not each.files.rolled_out and not (is_joining and each.is_changing)
        }
    serving = (row.name for row in report.rows if row.observed.is_voter and row.observed.healthy)
    return [name for name in serving if is_for_all or name in names]


def _logins_view(report: Report) -> LoginsView:
    """Return the protected scopes and the servers' answers, as an update's checks take them."""
    assert report.postgres is not None
    cluster, reading = report.cluster, report.postgres.reading
    declared, rows = cluster.patroni_clients, report.clients.rows if report.clients else ()
    hosted = [each.client for each in cluster.hosted if each.client.name in declared]
    prefixes = {each.name: declared[each.name] for each in hosted}
    return LoginsView(
        replace(reading, scopes=tuple(judge.protected(reading.scopes, cluster.accept_demotion))),
        reports={
            name: {row.address: row.report for row in rows if row.client == name}
            for name in prefixes
        },
        prefixes=prefixes,
        copied_prefixes=[keys for name, keys in declared.items() if name not in prefixes],
        listed=login_verdicts.listed_addresses(hosted),
        may_list_more=not rows,
    )


def _find_silent(view: LoginsView) -> list[Patroni]:
    # The status asks for no stored logins, so leave out the Patronis that a server has shown.
    reports = (each for of_client in view.reports.values() for each in of_client.values())
    shown = {(each.prefix, each.name) for each in verification.own_programs(reports)}
    return [
        each
        for each in login_verdicts.judge_patronis(view, *view.prefixes.values())
        if each.verdict is Verdict.SILENT and (each.scope.prefix, each.member.name) not in shown
    ]


def _silent_servers(view: LoginsView, silent: list[Patroni]) -> _Refusal:
    found = stored_logins.object_to_silent(view, silent)
    cure = dict.fromkeys(step for each in silent for step in _advise_on_server(each, view))
    ways = stored_logins.ways_past_silent(silent)
    return _Refusal(found.text, found.scopes, [*cure, *_await_new_keys(cure, found.scopes)], ways)


def _await_new_keys(cure: Iterable[Step], scopes: Sequence[Scope]) -> Iterator[Step]:
    """Yield the wait after a boot, without which the update takes a leftover key for the primary.

    It would then fail, and report the primary's return on a new timeline as a loss.
    """
    if any(isinstance(each, Manual) and each.action is Action.START_MACHINE for each in cure):
        seconds = max(each.ttl for each in scopes)
        yield Manual(Action.WAIT, f"wait {seconds} s, until Patroni's keys show what runs there")


def _advise_on_server(patroni: Patroni, view: LoginsView) -> Iterator[Step]:
    servers = login_verdicts.silent_servers(patroni.scope, patroni.member, view)
    for address, error in servers:
        words = f"bring the database server {address} back, so that it accepts an SSH login"
        if isinstance(error, Failure) and error.kind is not Kind.UNCLEAR:
            obstacle = verification.failed_visit_obstacle(address, error)
            yield Manual(Action.OTHER, "correct the login to " + str(obstacle), server=address)
        else:
            yield Manual(Action.START_MACHINE, words, server=address)
    if not servers:
        address = login_verdicts.unlisted_address(patroni.scope, patroni.member, view)
        yield from problems.advise_on_unlisted_primary(address).steps


def _outage(scopes: Sequence[Scope]) -> _Refusal:
    pause = Text(
        "run `patronictl pause --wait` on a database server of {scopes} ({how})",
        scopes=name_scopes(scopes),
        how=WITH_CONFIGURATION,
    )
    reason = "etcd has no quorum meanwhile, so Patroni could demote its primary"
    resume = Manual(Action.OTHER, RESUME)
    return _Refusal(reason, scopes, [Manual(Action.OTHER, pause)], afterwards=[resume])


def _last_voter(danger: dangers.LastVoter, view: LoginsView, report: Report) -> _Refusal:
    at_risk = replace(view, reading=replace(view.reading, scopes=tuple(danger.scopes)))
    if silent := _find_silent(at_risk):
        cure = _silent_servers(at_risk, silent).cure
    else:
        cure = problems.advise_all(danger.patronis).steps
    pause = [*problems.advise_on_pause("", is_brief=not report.raised)]
    return _Refusal(problems.describe_all(danger.patronis), danger.scopes, cure, pause)
