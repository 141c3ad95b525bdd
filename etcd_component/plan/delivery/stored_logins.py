"""Objections and warnings about a Patroni whose stored etcd login may not work.

Such a Patroni is *unsafe*: when an update invalidates its auth token, it cannot log in again and
demotes its primary. `login_verdicts` decides which are, and `plan.patroni.rule` what follows.
"""

from collections.abc import Iterator

from etcd_component.advice.codes import Coded
from etcd_component.advice.message import Message, Rank
from etcd_component.advice.remedy import UP, Action, Remedy, by_hand
from etcd_component.advice.text import Text, join
from etcd_component.plan import recovery
from etcd_component.plan.delivery import login_verdicts, tokens, verification
from etcd_component.plan.delivery.login_verdicts import Patroni, Trial, Verdict, trials_of
from etcd_component.plan.delivery.reachability_problems import advise_on_unlisted_primary
from etcd_component.plan.observations import LoginsView
from etcd_component.plan.patroni.risk import Objection
from etcd_component.plan.types import ClusterPlan, StackPlan
from etcd_component.shared.patroni.scope import Scope
from etcd_component.text.words import join_words

_NEXT_LINE = ".\n  "
_NO_PAUSE = "A pause alone only postpones the demotion"


def object_to_failing(plan: ClusterPlan, seen: LoginsView, failing: list[Patroni]) -> Objection:
    """Return the objection to ending the tokens of Patronis that are unsafe."""
    text = Coded(
        "stored-login-unsafe",
        "this update makes Patroni in {scopes} log in again, and it demotes its primary if that"
        " fails",
        scopes=_join_scope_names(failing),
    )
    ways, trials = [_corrections(seen, failing)], trials_of(failing)
    if seen.is_corrected and any(each.login.is_rejected for each in trials):
        ways.append(_certificate_advice(plan, trials))
    return Objection(text, _scopes_of(failing), [*ways, _NO_PAUSE])


def object_to_silent(seen: LoginsView, silent: list[Patroni]) -> Objection:
    """Return the objection to ending the tokens of Patronis whose servers could not be asked."""
    text = Coded(
        "stored-login-silent",
        "this update makes Patroni in {scopes} log in again, and the login of {members} could"
        " not be tried",
        scopes=_join_scope_names(silent),
        members=join_words(each.member.name for each in silent),
    )
    ways = [*_advise_on_silent(seen, silent), *ways_past_silent(silent)]
    return Objection(text, _scopes_of(silent), ways)


def ways_past_silent(silent: list[Patroni]) -> list[str]:
    """Return the advice for the case that the servers of these Patronis stay silent."""
    ttl = max(each.scope.ttl for each in silent)
    return [f"If Patroni no longer runs there, wait up to {ttl} s for its key to expire", _NO_PAUSE]


def renewed_clients(stack: StackPlan, plan: ClusterPlan) -> list[str]:
    """Return the clients whose new certificate would let the next update correct Patroni."""
    seen = stack.observed.logins.get(plan.cluster.name, LoginsView())
    return login_verdicts.renewed_clients(plan, trials_of(login_verdicts.find_blocking(plan, seen)))


def warnings(stack: StackPlan, plan: ClusterPlan) -> Iterator[Message]:
    """Warn of each Patroni that is unsafe or unknown, in an update that goes on."""
    if (seen := stack.observed.logins.get(plan.cluster.name)) is None:
        return
    if unsafe := login_verdicts.with_verdict(Verdict.UNSAFE, plan, seen):
        text = Coded(
            "stored-login-left",
            "this update goes on, although Patroni demotes its primary in {scopes} if it cannot"
            " log in again",
            scopes=_join_scope_names(unsafe),
        )
        advice = by_hand(Action.DECIDE, _corrections(seen, unsafe))
        yield Message.warning(plan.place, text, advice, rank=Rank.URGENT)
    unknown = login_verdicts.with_verdict(Verdict.UNKNOWN, plan, seen)
    if not recovery.classify(stack, plan).has_ordinary:
        unknown += login_verdicts.with_verdict(Verdict.SILENT, plan, seen)
    if seen.skipped or unknown:
        text = Coded(
            "stored-login-unchecked",
            "it was not checked that each Patroni in `hosts` can log in again: {reasons}.",
            reasons=seen.skipped or join("; ", _why_unknown(plan, seen, unknown)),
        )
        demotion = "A Patroni whose login fails demotes its primary. "
        harm = demotion if _is_at_risk(stack, plan) else ""
        check = Text("{etcd-cluster:status} tries the logins on the servers in `hosts`")
        advice = by_hand(Action.LOOK, harm + check)
        rank = Rank.URGENT if harm else Rank.WARNING
        yield Message.warning(plan.place, text, advice, rank=rank)


def fault(trial: Trial) -> str:
    """Return why a Patroni is unsafe or needs a correction, as a clause."""
    if trial.login.is_rejected:
        return f"the stored login of Patroni on {trial.address} fails ({trial.login.error})"
    return f"Patroni on {trial.address} was not seen to load its files since they changed"


def _advise_on_silent(seen: LoginsView, silent: list[Patroni]) -> Iterator[str]:
    """Yield a line for each server that does not answer, and for each primary outside `hosts`."""
    failed: dict[str, str] = {}
    for each in silent:
        if servers := login_verdicts.silent_servers(each.scope, each.member, seen):
            failed |= {at: str(verification.failed_visit_obstacle(at, why)) for at, why in servers}
        else:
            address = login_verdicts.unlisted_address(each.scope, each.member, seen)
            yield Text(
                "no server in `hosts` runs the primary {name}, so {advice}",
                name=each.member.name,
                advice=advise_on_unlisted_primary(address),
            )
    yield from verification.merged_lines(failed.items())


def _is_at_risk(stack: StackPlan, plan: ClusterPlan) -> bool:
    """Return whether the warning about unchecked logins must mention a demotion.

    The warning must do so if the update may end a token. A restore is an exception, because it has
    its own warning. So is a preview with unknown values in the configuration, because the update
    then tries the logins itself.
    """
    return tokens.may_end(stack, plan) and not (plan.restore or stack.configuration.unknown)


def _scopes_of(patronis: list[Patroni]) -> list[Scope]:
    return [*dict.fromkeys(each.scope for each in patronis)]


def _join_scope_names(patronis: list[Patroni]) -> str:
    return join_words(sorted({each.scope.name for each in patronis}))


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
