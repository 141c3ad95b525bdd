"""Messages on what clients must do before and after an update.

A *need* is a row of the table in `advice.clients`, such as a new CA or password. Its *steps* are
what a person must do. The *delivery* is the part of the update that itself writes the files of the
clients with `hosts`.
"""

from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass

from etcd_component.advice import clients as table
from etcd_component.advice.database_servers import AFTER_LEADER, PREPARE
from etcd_component.advice.remedy import mention
from etcd_component.advice.text import Text, join
from etcd_component.plan.access.client_commands import ClientCommands, clients_of_kind
from etcd_component.plan.access.client_needs import may_have_patroni
from etcd_component.plan.access.types import ClientNeed
from etcd_component.plan.delivery.verification import scopes_of
from etcd_component.plan.observations import PatroniView
from etcd_component.plan.patroni import judge
from etcd_component.plan.pki.trust_change import depends_only_on_files
from etcd_component.plan.types import ClusterPlan
from etcd_component.shared.patroni.compatibility import survives_a_stalled_leader
from etcd_component.shared.patroni.scope import ScopesReading
from etcd_component.text.words import join_words


@dataclass(frozen=True, slots=True)
class Notice:
    """The message for one row of `advice.clients` in one cluster."""

    need: table.Need
    text: str
    afterwards: str
    """The text without the steps to take before the update; empty if there are no later steps."""


def notices(
    plan: ClusterPlan,
    *,
    is_preview: bool,
    is_judged: bool = False,
    update_follows: bool = False,
    seen: PatroniView | None = None,
    commands: ClientCommands | None = None,
) -> Iterator[Notice]:
    """Yield a notice for each need of the plan.

    `is_judged` means that the checks have already reported how Patroni may lose a primary, so the
    steps against a demotion are left out. Outside a preview, the steps to take before the update
    are left out too, unless a primary may depend on them.

    If several needs share a step after the update, only one notice names that step. A need that
    interrupts clients has precedence.
    """
    found: dict[int, Notice] = {}
    said: set[object] = set()
    reading = seen.reading if seen else None
    has_patroni = may_have_patroni(plan, reading)
    has_pause = bool(reading and any(scope.has_pause for scope in reading.scopes))
    for place, each in sorted(enumerate(plan.client_needs), key=lambda e: not e[1].need.interrupts):
        need = each.need
        if is_preview and plan.restore and need is table.SOME_ENDPOINTS:
            # New endpoints can wait until the outage is over, so only the update mentions them.
            continue
        if need is table.LOST_ACCESS:
            found[place] = Notice(need, f"Cluster {plan.cluster.name}: {table.RECONNECT}.", "")
            continue
        may_demote = need in table.MAY_DEMOTE and table.PATRONI in each.kinds
        is_settled = (is_judged and may_demote) or _runs_fixed_patroni(plan, each, seen)
        kinds = each.kinds if has_patroni and not is_settled else each.kinds - {table.PATRONI}
        is_fallback = may_demote and not is_judged
        before = need.before if is_preview or is_fallback else ()
        wanted = plan.restore.wanted if plan.restore and need is table.RESTORE else None
        if wanted and (wanted.survivor or wanted.done_on):
            # Leave out the pause. A cluster that is restored from a surviving member has no quorum,
            # so Patroni cannot be paused. A restore that is not repeated causes no outage.
            before = ()
        before = tuple(_feasible_steps(_relevant_steps(before, each, kinds), plan, seen))
        may_be_paused = has_pause or any(step.pauses for step in before)
        later = [step for step in need.afterwards if may_be_paused or not step.resumes]
        # The text of a step names no client, so omit a step as a repeat only if it was given for
        # the same clients.
        steps = [(step, each.clients) for step in _relevant_steps(later, each, kinds)]
        steps += ((step, ()) for step in _restart_steps(plan, each))
        after = [step for step, clients in steps if (step, clients) not in said]
        said.update(steps)
        # Omit the later steps at the start of an update just as in the preview, so that the notice
        # has the same text and is recognised as a repeat.
        if update_follows and _can_wait(plan, each) and not (is_fallback and before):
            after = []
        if before or after:
            found[place] = _notice(plan, each, before, after, commands or ClientCommands())
    return (found[place] for place in sorted(found))


def _can_wait(plan: ClusterPlan, asked: ClientNeed) -> bool:
    """Return whether a preview may omit the steps that come after the update.

    A preview may omit them if they involve no risk that the user must weigh beforehand.
    """
    if asked.need is table.RESTORE:
        # The restore's summary already names the danger. So leave the steps for the end of the
        # update, where they cannot scroll away.
        return True
    is_harmless = not asked.need.interrupts and asked.need is not table.UNKNOWN_CERTIFICATES
    return is_harmless and not any(_restart_steps(plan, asked))


def _notice(
    plan: ClusterPlan,
    asked: ClientNeed,
    before: Sequence[table.ClientStep],
    after: Sequence[table.ClientStep],
    commands: ClientCommands,
) -> Notice:
    need, later = asked.need, [*_lines("After the update", after)]
    delivered = [client.name for client in asked.delivered]
    if delivered and any(step.is_by_hand for step in (*before, *after)):
        later.append(f"  The update itself delivers the files of {join_words(delivered)}.")
    if need.changes_files and (copied := {*asked.clients} - {*delivered}):
        later += _file_commands(plan, copied, commands)
    head = Text(
        "Clients of cluster {name}: {edit}{users}.",
        name=plan.cluster.name,
        edit=need.edit,
        users=f" ({join_words(asked.users)})" if asked.users else "",
    )
    if need in table.USE_PATRONICTL and any(s.who == table.PATRONI for s in (*before, *after)):
        head += f"\n  {PREPARE}."
    text = join("\n", [head, *_lines("Before the update", before), *later])
    return Notice(need, text, join("\n", [head, *later]) if after else "")


def _runs_fixed_patroni(plan: ClusterPlan, need: ClientNeed, seen: PatroniView | None) -> bool:
    """Return whether the need only asks for a Patroni release that all its servers already run."""
    if need.need is not table.NEW_CLIENT or not seen or seen.reading.doubt:
        return False
    for client in plan.cluster.settings.clients:
        if client.kind == table.PATRONI and client.name in need.clients:
            scopes = scopes_of(client.kind, client.permission.key, seen.reading)
            fixed = [survives_a_stalled_leader(each.version) for s in scopes for each in s.servers]
            expected = len(client.delivery.servers) if client.delivery else 0
            if not (fixed and all(fixed)) or len(fixed) < expected:
                return False
    return True


def announce_connection_resets(
    plan: ClusterPlan, seen: PatroniView | None, proven: Collection[str] = ()
) -> str:
    """Return a notice that the update resets Patroni's connections to test a change of TLS.

    Return an empty text if that test cannot disturb a database server. `proven` has the prefixes of
    the scopes that are already known to have the right files.
    """
    change = plan.trust_change
    is_watched = change.voters[1:] and (change.at_install or change.at_restart)
    unproven = seen and [each for each in judge.running(seen.reading) if each.prefix not in proven]
    is_settled = seen and not (seen.reading.doubt or unproven)
    if not is_watched or is_settled:
        return ""
    spared = ""
    if proven or (plan.delivery.clients and not seen and depends_only_on_files(plan)):
        spared = " It skips each scope whose `hosts` all have the right files."
    return (
        f"Cluster {plan.cluster.name}: to test whether Patroni accepts this change of TLS, the"
        " update resets the TCP connections from its database servers to etcd, also those of other"
        f" programs there. They reconnect, and log a few failed requests.{spared}"
    )


def _feasible_steps(
    steps: Sequence[table.ClientStep], plan: ClusterPlan, seen: PatroniView | None
) -> Sequence[table.ClientStep]:
    """Return the steps, without the pause of Patroni if that is in force or impossible.

    If etcd cannot store a pause, add a warning in its place.
    """
    others = [each for each in steps if not each.pauses]
    # A half-done restore may have stopped the members. Patroni cannot be paused then, so omit that
    # step unless a scope is seen to run.
    reading = seen.reading if seen else ScopesReading()
    is_restoring = plan.restore and plan.restore.begun_at and not judge.running(reading)
    if len(others) == len(steps) or is_restoring or judge.are_all_paused(reading):
        return others
    if seen and seen.write_obstacle:
        words = f"it cannot be paused while {seen.write_obstacle}, so it may demote its primary"
        return [*others, table.ClientStep(table.PATRONI, words)]
    return steps


def _file_commands(
    plan: ClusterPlan, names: Collection[str], commands: ClientCommands
) -> Iterator[str]:
    """Yield the command that writes the files, for the first client of each kind."""
    yield "  To write the files, with `--at` for their directory on the client's machines:"
    for kind in dict.fromkeys(c.kind for c in plan.cluster.settings.clients if c.name in names):
        first, *others = (each for each in clients_of_kind(plan, kind) if each in names)
        likewise = f", and likewise for {join_words(others)}" if others else ""
        yield "    " + mention(commands.write_command(first, kind)) + likewise


def _relevant_steps(
    steps: Sequence[table.ClientStep], need: ClientNeed, kinds: Collection[str]
) -> list[table.ClientStep]:
    """Return the steps for these kinds of client, except those that the delivery makes needless."""
    by_hand = {table.ALL, *need.by_hand} if need.by_hand else set()
    fitting = (step for step in steps if step.who in {table.ALL, *kinds})
    return [step for step in fitting if not step.is_by_hand or step.who in by_hand]


def _restart_steps(plan: ClusterPlan, need: ClientNeed) -> Iterator[table.ClientStep]:
    """Yield a step for each restart that the delivery does not do itself.

    Patroni needs no restart, and a Kubernetes API server rereads a new certificate by itself.
    """
    rereading = {table.PATRONI, *([table.KUBERNETES] if need.need is table.CERTIFICATES else [])}
    for client in need.delivered if need.need.changes_files else ():
        if client.kind in rereading or (client.delivery and client.delivery.restart):
            continue
        program = "the program" if client.kind == table.GENERIC else "it"
        words = f"restart {program} on one server of {client.name} after another, for its new files"
        is_watched = client.delivery and client.delivery.unit
        if client.kind == table.VIP_MANAGER:
            words += f", but {AFTER_LEADER}"
        elif plan.delivery.rotations.waiting_for(client.name) and not is_watched:
            words += ". Without a `unit`, its former files stop working once the new ones are there"
        yield table.ClientStep(client.kind, words)


def _lines(when: str, steps: Sequence[table.ClientStep]) -> Iterator[str]:
    if steps:
        yield f"  {when}:"
        yield from (Text("  - {step}", step=step) for step in steps)
