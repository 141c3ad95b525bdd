"""Refusals and warnings about a Patroni whose stored etcd login may not work.

Such a Patroni is *unsafe*: when an update invalidates its auth token, it cannot log in again and
demotes its primary. The update is then refused or *deferred*. A deferred update does only its
urgent work, which invalidates no token, and then fails. `login_verdicts` makes these decisions.
"""

from collections.abc import Iterator
from dataclasses import replace

from etcd_component.advice.codes import Coded
from etcd_component.advice.message import Rank
from etcd_component.advice.remedy import UP, Action, Edit, EditKind, Manual, Remedy, by_hand
from etcd_component.advice.text import Text, join
from etcd_component.plan.delivery import login_verdicts, tokens, verification
from etcd_component.plan.delivery.login_verdicts import (
    Patroni,
    Trial,
    UpdateVerdict,
    Verdict,
    trials_of,
)
from etcd_component.plan.delivery.types import Deferral
from etcd_component.plan.engine.review_scope import advise_on_other_clusters
from etcd_component.plan.observations import LoginsView
from etcd_component.plan.patroni.instructions import setting_to_accept
from etcd_component.plan.problem import PlanProblem
from etcd_component.plan.types import ClusterPlan, StackPlan
from etcd_component.text.words import join_words

_NEXT_LINE = ".\n  "
_WITHOUT_PLAN = "To do only the steps that end no token first, update without `--plan`"


def refusals(stack: StackPlan) -> Iterator[PlanProblem]:
    """Refuse an update that would invalidate the token of an unsafe Patroni.

    Under a saved plan, also refuse an update that would be deferred. A deferral changes the
    dependencies of steps, and Pulumi would reject that deviation from the plan.
    """
    for plan, seen in _observed_logins(stack):
        verdict = login_verdicts.judge_update(stack, plan, seen)
        is_refused = verdict is UpdateVerdict.REFUSE
        if is_refused or (verdict is UpdateVerdict.DEFER and stack.run.saved_plan):
            text = Coded(
                "stored-login-unsafe",
                "this update makes Patroni in {scopes} log in again, and it demotes its primary if"
                " that fails",
                scopes=_join_scope_names(login_verdicts.find_blocking(plan, seen)),
            )
            repairs = tokens.repaired_members(stack, plan, seen.down)
            first = _advise_repair_alone(plan, repairs) if is_refused else [_WITHOUT_PLAN]
            yield PlanProblem(plan.place, text, _ways_out(stack, plan, seen, *first))


def find_deferral(stack: StackPlan, plan: ClusterPlan) -> Deferral | None:
    """Return what the update leaves pending for an unsafe Patroni, and the error it ends with."""
    seen = stack.observed.logins.get(plan.cluster.name, LoginsView())
    if login_verdicts.judge_update(stack, plan, seen) is not UpdateVerdict.DEFER:
        return None
    blocking, repairs = (
        login_verdicts.find_blocking(plan, seen),
        tokens.repaired_members(stack, plan, seen.down),
    )
    renewed = login_verdicts.renewed_clients(plan, trials_of(blocking))
    work = {"the repair or removal of": repairs, "a new certificate for": renewed}
    text = Coded(
        "stored-login-defers",
        "this update fails after {work}. Serving voters and users stay as they are, because Patroni"
        " in {scopes} may be unable to log in again",
        work=join_words(f"{what} {join_words(names)}" for what, names in work.items() if names),
        scopes=_join_scope_names(blocking),
    )
    # With `--target` or `--exclude`, remove no member here, because only the engine knows which
    # deletions those options allow.
    leaving = [e.name for e in plan.leaving if e.name in repairs and not stack.run.is_limited]
    problem = PlanProblem(plan.place, text, _ways_out(stack, plan, seen))
    return Deferral(tokens.serving_voters(stack, plan, seen.down), tuple(leaving), problem)


def warnings(stack: StackPlan) -> Iterator[PlanProblem]:
    """Warn of each Patroni that is unsafe or unknown, and announce a deferral in a preview."""
    for plan, seen in _observed_logins(stack):
        if deferred := find_deferral(stack, plan):
            if stack.run.is_preview:
                yield replace(deferred.problem, is_warning=True, rank=Rank.URGENT)
            continue
        if unsafe := login_verdicts.with_verdict(Verdict.UNSAFE, plan, seen):
            text = Coded(
                "stored-login-left",
                "this update goes on, although Patroni demotes its primary in {scopes} if it"
                " cannot log in again",
                scopes=_join_scope_names(unsafe),
            )
            advice = by_hand(Action.DECIDE, _corrections(seen, unsafe))
            yield PlanProblem(plan.place, text, advice, is_warning=True, rank=Rank.URGENT)
        unknown = login_verdicts.with_verdict(Verdict.UNKNOWN, plan, seen)
        if seen.skipped or unknown:
            text = Coded(
                "stored-login-unchecked",
                "it was not checked that each Patroni in `hosts` can log in again: {reasons}",
                reasons=seen.skipped or join("; ", _why_unknown(plan, seen, unknown)),
            )
            demotion = "A Patroni whose login fails demotes its primary. "
            harm = demotion if _is_at_risk(stack, plan) else ""
            check = Text("{etcd-cluster:status} tries the logins on the servers in `hosts`")
            advice = by_hand(Action.LOOK, harm + check)
            rank = Rank.URGENT if harm else Rank.WARNING
            yield PlanProblem(plan.place, text, advice, is_warning=True, rank=rank, separator=". ")


def fault(trial: Trial) -> str:
    """Return why a Patroni is unsafe or needs a correction, as a clause."""
    if trial.login.is_rejected:
        return f"the stored login of Patroni on {trial.address} fails ({trial.login.error})"
    return f"Patroni on {trial.address} was not seen to load its files since they changed"


def _is_at_risk(stack: StackPlan, plan: ClusterPlan) -> bool:
    """Return whether the warning about unchecked logins must mention a demotion.

    The warning must do so if the update may end a token. A restore is an exception, because it has
    its own warning. So is a preview with unknown values in the configuration, because the update
    then tries the logins itself.
    """
    return tokens.may_end(stack, plan) and not (plan.restore or stack.configuration.unknown)


def _observed_logins(stack: StackPlan) -> list[tuple[ClusterPlan, LoginsView]]:
    return [(stack.cluster(name), seen) for name, seen in stack.observed.logins.items()]


def _join_scope_names(patronis: list[Patroni]) -> str:
    return join_words(sorted({each.scope.name for each in patronis}))


def _ways_out(stack: StackPlan, plan: ClusterPlan, seen: LoginsView, *more: str) -> Remedy:
    blocking = login_verdicts.find_blocking(plan, seen)
    lines = [_corrections(seen, blocking)]
    trials = trials_of(blocking)
    if seen.is_corrected and any(each.login.is_rejected for each in trials):
        lines.append(_certificate_advice(plan, trials))
    scopes = sorted({each.scope.name for each in blocking})
    accept = setting_to_accept(scopes, plan.cluster.settings.accept_demotion)
    last = "A pause alone only postpones the demotion. To accept the demotion, set " + accept
    lines += [*more, *advise_on_other_clusters(stack, plan), last]
    return by_hand(Action.DECIDE, join(_NEXT_LINE, lines))


def _certificate_advice(plan: ClusterPlan, trials: list[Trial]) -> str:
    """Return advice for a client that may need a new certificate.

    Patroni's files are corrected before the update's steps, and only with a certificate that is
    already in the state. So a new certificate takes an update of its own.
    """
    if tokens.can_take_back(plan):
        return "If the client needs a new certificate, first run an update without this edit"
    if login_verdicts.renewed_clients(plan, trials):
        return Remedy("Run {up} again, which first delivers the new certificate", up=UP)
    return Remedy(
        "If the client needs a new certificate, raise its `cert_generation` and run {up} twice",
        up=UP,
    )


def _advise_repair_alone(plan: ClusterPlan, names: list[str]) -> Iterator[Remedy]:
    """Name the edit that repairs these members and ends no token."""
    if names:
        yield Remedy(
            "To deal with {names} first, {edits}, {undo}, and run {up}",
            names=join_words(names),
            edits=join(", ", (_repairing_edit(plan, name) for name in names)),
            undo=Manual(Action.UNDO_EDIT, "undo all other changes"),
            up=UP,
        )


def _repairing_edit(plan: ClusterPlan, name: str) -> str:
    member = plan.members.get(name)
    if member is None or member.instance.lost:
        return f"keep the removal of {name}"
    if member.rejoins or member.repairs or member.is_moving or member in plan.joining:
        return Text("keep your edit of the {host} of {name}", name=name)
    repair = Edit("etcd_repair", EditKind.RAISE, name)
    return Remedy("raise {repair} on the {host} of {name}", repair=repair, name=name)


def _corrections(seen: LoginsView, unsafe: list[Patroni]) -> str:
    lines = (fault(each) + ". " + _correction(seen, each) for each in trials_of(unsafe))
    return join(_NEXT_LINE, lines)


def _correction(seen: LoginsView, trial: Trial) -> str:
    """Return what a person must do on the server. None of it restarts a member."""
    program, client = trial.program, trial.client
    file = program.config or "its configuration"
    if trial.login.renamed_to:
        return f"Put the namespace, scope and name of {trial.login.member} back into {file}"
    if program.is_foreign:
        return Text(
            "The settings in {file} do not lead to this cluster, and were left alone. Put the"
            " endpoints {endpoints} and the login of {client}"
            " ({etcd-cluster:outputs --show-secrets} has it) back into its `etcd3` section, delete"
            " that of any other DCS, and reload Patroni",
            file=file,
            endpoints=", ".join(seen.bundles[client].endpoints),
            client=client,
        )
    correct = f"Correct {file} and the files that it names, and reload Patroni"
    if client not in seen.deliverable:
        return f"The state has no login of {client} that etcd accepts. {correct}"
    if trial.takes_delivery and trial.report.error:
        return trial.report.error
    if trial.takes_delivery and program.needs_restart and not program.problem:
        restart = verification.advise_patroni_restart(program)
        return f"It was started with other paths of its certificates; {restart}"
    return program.problem or correct


def _why_unknown(plan: ClusterPlan, seen: LoginsView, unknown: list[Patroni]) -> Iterator[str]:
    for each in unknown:
        role = "the primary" if each.member.name == each.scope.leader else "a replica"
        who = f"{each.member.name}, {role} of {each.scope.name}"
        if each.trial is None:
            yield f"no server in `hosts` has reported on {who}"
        elif error := each.trial.login.error:
            yield f"the login of {who}, has no result ({error})"
        else:
            yield f"{who}, was not seen to load its files, and the state has none that work"
    unreported = [each.scope.prefix for each in unknown if each.trial is None]
    for client in login_verdicts.patroni_clients(plan):
        if any(prefix.startswith(client.permission.key) for prefix in unreported):
            yield from _failed_visits(seen, client.name)


def _failed_visits(seen: LoginsView, client: str) -> Iterator[str]:
    for address, report in seen.reports.get(client, {}).items():
        unread = (each.problem for each in report.programs if not each.name)
        # Give no details for a server that did not answer. A separate warning has the cause and the
        # fix.
        error = report.error if report.has_answered else "it could not be inspected"
        yield from (f"{address}: " + each for each in (error, *unread) if each)
