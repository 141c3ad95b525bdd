"""The commands `removal` and `destroy`: a `pulumi destroy` that works without some machines.

Pulumi fails if it cannot log in to uninstall, but makes no connection for a Command resource
without the input `delete`. So `destroy` edits the state: it removes `delete` from the Commands of
unreachable machines, and puts that input back afterwards.
"""

import os
import sys
import time
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from functools import partial
from typing import Any

from etcd_component.advice.text import Text, either, join, render
from etcd_component.cli import advised_commands, terminal
from etcd_component.cli.commands import destroy_patroni, relogin
from etcd_component.cli.commands.recover import recover
from etcd_component.cli.engine import confirmation
from etcd_component.cli.engine.run import pulumi
from etcd_component.debug_log.errors import ignoring
from etcd_component.model import resource_names, resource_types
from etcd_component.model.errors import ReportedError
from etcd_component.observe.clients import patroni
from etcd_component.observe.connections import logins
from etcd_component.observe.existing_etcd import hand_backs
from etcd_component.observe.nodes import dependent_units, installed_instances
from etcd_component.plan.destroy import erased_members
from etcd_component.plan.engine import from_0_1
from etcd_component.plan.observations import PatroniView
from etcd_component.preview import kept_copies
from etcd_component.preview.dependent_units import warnings
from etcd_component.preview.removals import describe_leaving, describe_replaced
from etcd_component.remote_agent import sudo_probe
from etcd_component.shared.adoption.found import OURS
from etcd_component.shared.io.parallel import for_each
from etcd_component.shared.operations import table
from etcd_component.shared.operations.operations import Operation
from etcd_component.shared.patroni.scope import ScopesReading
from etcd_component.ssh import Login, launcher
from etcd_component.ssh.diagnosis import failures
from etcd_component.ssh.diagnosis.equal_failures import MachineFailure, merge_failures
from etcd_component.ssh.diagnosis.failures import Kind
from etcd_component.ssh.errors import WorkstationError
from etcd_component.ssh.settings import route
from etcd_component.ssh.sudo import sudo_password, sudoers
from etcd_component.state import backend, editing
from etcd_component.state.decoding.stack import from_export
from etcd_component.state.editing import Uninstall
from etcd_component.state.local import files, room
from etcd_component.state.records.cluster import ClusterRecord
from etcd_component.state.records.stack import StackRecord
from etcd_component.status.collect import signs_of_life
from etcd_component.status.output import primaries


def removal(stack: str) -> None:
    """Print what a destroy removes. Raises ReportedError."""
    exported = backend.export_state(stack, secrets=False)
    previous = from_export(exported)
    for line in (
        *_erased_member_warnings(previous),
        *describe_leaving(previous),
        *_describe_foreign_resources(exported),
    ):
        terminal.paragraphs(line)


def _erased_member_warnings(previous: StackRecord) -> Iterator[str]:
    """Yield a warning for each cluster whose members an earlier destroy has erased.

    The warning says how to recover the cluster, because the user may have to begin that recovery
    before destroying the rest.
    """
    for record in previous.clusters.values():
        if text := erased_members.warning(record, shares_stack=len(previous.clusters) > 1):
            yield render(text, record.terms)


def _describe_foreign_resources(exported: Mapping[str, Any]) -> list[str]:
    resources = filter(resource_types.is_foreign, exported["deployment"].get("resources") or ())
    lines = [f"  {each['type']} {resource_names.of_urn(each['urn'])}" for each in resources]
    loss = "A machine or disk among them loses its final snapshot and its local backups."
    return lines and ["The stack has other resources, which are destroyed, too:", *lines, loss]


def run(stack: str, *, skip_unreachable: bool, everything: bool, **flags: bool) -> int:
    """Destroy a stack; return Pulumi's exit status. Raises ReportedError."""
    recover(stack)
    exported = backend.export_state(stack)
    previous, others = from_export(exported), _describe_foreign_resources(exported)
    _check_preconditions(stack, previous)
    uninstalls = _read_uninstalls(exported)
    _require_agent(each.login for each in uninstalls)
    handed_back = hand_backs.observe(previous)
    views = _read_patroni_scopes(previous, handed_back)
    failed = find_unreachable(uninstalls, partial(_relogin, stack))
    reachable = _require_safe_sudo([each for each in uninstalls if each.owner not in failed])
    # Without a login, a destroy can stop a member only by deleting its machine.
    stoppable = {*previous.instances} if others else reachable
    destroy_patroni.refuse_in_use(stack, previous, views, stoppable)
    losses = _postgresql_warnings(primaries.describe_planned_destroy, views)
    live = primaries.live_names([scope for each in views.values() for scope in each.reading.scopes])
    question = f"Destroy the stack {stack}{live and f', and with it the etcd of {live}'}?"
    removed = describe_leaving(previous, handed_back=handed_back)
    terminal.paragraphs(
        *_erased_member_warnings(previous), *removed, *losses, *others, stream=sys.stderr
    )
    if others and not everything:
        terminal.say(
            Text("To keep them, delete the cluster from the program and run {pulumi:up} instead.")
        )
        _confirm(stack, "Destroy them, too?", "--all")
    # With --skip-preview Pulumi would not ask for confirmation, so ask here.
    if flags.get("skip_preview") and not flags.get("yes"):
        _confirm(stack, question, "--yes")
    if failed:
        terminal.say("Login failed on these machines, so nothing can be uninstalled there now:")
        terminal.say(*(f"  {name} on {host}: " + reason for name, (host, reason) in failed.items()))
        _say_how_to_log_in(stack, [each.login for each in uninstalls if each.owner in failed])
        _report_running_machines(previous, uninstalls, failed)
        if not skip_unreachable:
            _confirm(stack, "Skip them and destroy everything else?", "--skip-unreachable")
    if texts := _warnings(previous, reachable):
        terminal.say(*("warning: " + text + "." for text in texts))
        if flags.get("skip_preview") and not flags.get("yes"):
            _confirm(stack, "Destroy it nevertheless?", "--yes")
    status = _destroy(stack, previous, uninstalls, failed, question, flags)
    if status == 0:
        _say_what_is_left(previous, handed_back, failed)
    # Even a failed destroy may have stopped the members. So after a failure, repeat the warnings
    # about PostgreSQL that were shown before the destroy.
    gone = _postgresql_warnings(primaries.describe_finished_destroy, views)
    if closing := losses if status else gone:
        terminal.paragraphs("", *closing, stream=sys.stderr)
    return status


def _check_preconditions(stack: str, previous: StackRecord) -> None:
    """Raise ReportedError for a safeguard, a migration, or too little room for a local state."""
    _refuse_protected(stack, previous)
    if from_0_1.migrating_clusters(previous):
        _refuse_during_migration(stack)
    if found := files.locate(stack):
        room.require(found)


def _refuse_protected(stack: str, previous: StackRecord) -> None:
    """Raise ReportedError if the engine would refuse to delete a cluster."""
    for name, record in sorted(previous.clusters.items()):
        if record.protected:
            raise ReportedError(
                Text(
                    "the cluster {name} is protected, no changes were made. Set {etcd_safeguard}"
                    " {also} to false, then: {commands}",
                    name=name,
                    also=either("(in a program: safeguard, and protect)", "and `protect`"),
                    commands=_up_and_destroy(stack),
                )
            )
        if record.blocks_destroy:
            raise ReportedError(
                Text(
                    "the cluster {name} is protected, because it has clients, users or"
                    " {etcd_pigsty_paths}, or was adopted. No changes were made. Set"
                    " {etcd_safeguard:false}, then: {commands}",
                    name=name,
                    commands=_up_and_destroy(stack),
                )
            )


def _read_uninstalls(exported: Mapping[str, Any]) -> list[Uninstall]:
    """Return the commands in the state that a destroy runs on the machines.

    Raises WorkstationError if they use OpenSSH, and the directory that the wrapper script around
    `ssh` needs on this machine is unusable.
    """
    uninstalls = editing.list_uninstalls(exported["deployment"])
    if any(each.login.uses_openssh for each in uninstalls):
        launcher.require_own_directory()
    return uninstalls


def _require_agent(recorded: Iterable[Login]) -> None:
    """Raise ReportedError if Pulumi's built-in SSH client needs an agent, and none runs.

    No login can be tried then. Pulumi would delete records of the cluster before its first failure.
    """
    hops = (hop for each in recorded if not each.uses_openssh for hop in (each, each.bastion))
    if any(hop and hop.agent for hop in hops) and not os.environ.get("SSH_AUTH_SOCK"):
        missing = failures.NO_AGENT
        raise ReportedError(missing.problem + ", so no changes were made. Fix: " + missing.remedy)


def _require_safe_sudo(uninstalls: Sequence[Uninstall]) -> set[str]:
    """Return the owners of these uninstalls. Raises ReportedError if a sudo may get no secret."""
    tried = sudo_password.distinct_logins(each.login for each in uninstalls)
    answers = for_each(lambda login: sudo_probe.ask(login, sudo_probe.SHORT_SECONDS), tried)
    objections = merge_failures(
        MachineFailure(login.host, login.host, each.objection)
        for login, each in zip(tried, answers, strict=True)
        if each.objection
    )
    if lines := [f"  {each.place}: " + each.words + each.likewise for each in objections]:
        problem = "a destroy sends root's password through sudo, so no changes were made:"
        raise ReportedError(join("\n", [problem, *lines]))
    return {each.owner for each in uninstalls}


def _up_and_destroy(stack: str) -> str:
    return " && ".join(advised_commands.line(name, stack) for name in ("up", "destroy"))


def _say_how_to_log_in(stack: str, failed: Sequence[Login]) -> None:
    other: str = Text(
        "run {etcd-cluster:relogin {stack}} with --ssh-user or --ssh-key", stack=stack
    )
    if all(login.uses_openssh for login in failed):
        other = "your ~/.ssh/config"
    terminal.say(
        Text(
            "If the SSH user, key, port or bastion has changed, correct the stack file, or {other}."
            " If a machine has a new address, run {pulumi:up} with that address. Then repeat this.",
            other=other,
        )
    )


def _say_what_is_left(
    previous: StackRecord, handed_back: Mapping[str, bool], failed: Mapping[str, tuple[str, str]]
) -> None:
    for record in previous.clusters.values():
        texts = [*kept_copies.describe_backups(record, [*record.installed], whole=True)]
        if texts and _stops_members(record, handed_back):
            terminal.paragraphs("", *(f"{text}." for text in texts))
    if failed:
        terminal.say(
            "", "Everything else was destroyed. When these machines are back, run there as root:"
        )
        terminal.say(
            *(describe_manual_uninstall(previous, name, host) for name, (host, _) in failed.items())
        )
    if lines := [*_describe_unrecorded_claims(previous)]:
        terminal.say(
            "", "An interrupted update may have left `etcd-node` here. If so, run there as root:"
        )
        terminal.say(*lines)


def _read_patroni_scopes(
    previous: StackRecord, handed_back: Mapping[str, bool]
) -> dict[str, PatroniView]:
    """Read the scopes and alarms of each cluster that the destroy stops."""
    records = [each for each in previous.clusters.values() if _stops_members(each, handed_back)]
    views = for_each(patroni.read_before_deletion, records)
    return dict(zip((each.name for each in records), views, strict=True))


def _postgresql_warnings(
    words: Callable[[str, ScopesReading], str], views: Mapping[str, PatroniView]
) -> list[str]:
    texts = (words(name, seen.reading) for name, seen in views.items())
    return ["warning: " + text for text in texts if text]


def _stops_members(record: ClusterRecord, handed_back: Mapping[str, bool]) -> bool:
    return any(
        not (each.retained or each.name in record.adoption.returning or handed_back.get(each.name))
        for each in record.installed
    )


def _destroy(
    stack: str,
    previous: StackRecord,
    uninstalls: Sequence[Uninstall],
    skipped: Collection[str],
    question: str,
    flags: Mapping[str, bool],
) -> int:
    # Skip every Command of an unreachable machine, not only its uninstall. One of them lifts the
    # node's protection against an uninstall, and without that Command the node would refuse the
    # uninstall if it came back.
    editing.skip_uninstalls(stack, [each.urn for each in uninstalls if each.owner in skipped])
    began = time.monotonic()
    try:
        status = pulumi("destroy", stack, state=None, question=question, on_success=None, **flags)
    finally:
        if skipped:
            editing.skip_uninstalls(stack, ())
    if status:
        tried = [each for each in uninstalls if each.owner not in skipped]
        # Ignore a failure of the local machine: Pulumi's steps have already reported it, and an
        # exception would hide the warnings about PostgreSQL that follow.
        with ignoring(WorkstationError):
            _report_lost_machines(stack, previous, tried, began)
    return status


def _report_running_machines(
    previous: StackRecord, uninstalls: Sequence[Uninstall], failed: Mapping[str, tuple[str, str]]
) -> None:
    """Name the machines that run although SSH fails, before the user agrees to skip them."""
    kinds = {name: failures.kind_of(reason) for name, (_, reason) in failed.items()}
    silent = {name for name, kind in kinds.items() if kind in {None, Kind.UNCLEAR}}
    tried = {each.login for each in uninstalls if each.owner in silent}
    ports = dict(sorted((login.host, route.effective_login(login).port) for login in tried))
    signs = for_each(partial(signs_of_life.find_for_machine, previous), [*ports])
    for (host, port), sign in zip(ports.items(), signs, strict=True):
        if sign:
            terminal.say(
                f"The machine {host} runs ({sign}), and would keep its etcd and its data if it were"
                f" skipped. Fix: {failures.closed_port_advice(port)}."
            )


def _report_lost_machines(
    stack: str, previous: StackRecord, uninstalls: Sequence[Uninstall], since: float
) -> None:
    """Name the machines that became unreachable during the destroy.

    A destroy does not run the Pulumi program, so nothing else explains the connection error of
    Pulumi's `command` provider.
    """
    machines = {(each.login.host, each.login.port): each.login for each in uninstalls}
    gone = for_each(lambda login: logins.has_gone_away(login, since), machines.values())
    for login, is_gone in zip(machines.values(), gone, strict=True):
        if not is_gone:
            continue
        port = route.effective_login(login).port
        again = advised_commands.line("destroy", stack)
        mend = f"{failures.closed_port_advice(port)}. Then run `{again}` again"
        if sign := signs_of_life.find_for_machine(previous, login.host):
            terminal.say(
                f"The machine {login.host} runs ({sign}), but SSH failed during the destroy."
                f" Fix: {mend}."
            )
        else:
            terminal.say(
                f"The machine {login.host} went away during the destroy, or only its SSH port did."
                f" Fix: start it if it is off; otherwise {mend}. Only if it is gone for good, add"
                " --skip-unreachable."
            )


def _warnings(previous: StackRecord, reachable: Collection[str]) -> list[str]:
    """Return the warnings about members that the state lacks, and units that need etcd.

    The state shows neither, so the reachable machines are inspected. The units are systemd units
    that depend on etcd's unit.
    """
    facts = dict(dependent_units.observe(previous, reachable))
    seen = installed_instances.from_facts(previous, facts)
    return [*describe_replaced(previous.instances.values(), seen), *warnings(facts.items())]


def _describe_unrecorded_claims(previous: StackRecord) -> Iterator[str]:
    """Yield an uninstall command for each machine that has the agent but no recorded claim.

    A claim is the file on a node that names the stack which owns the node. An interrupted update
    may have written that file without Pulumi recording it. The node may also have refused the claim
    because it has another stack's member; `--owner` makes the command leave such a member alone.
    """
    for name, instance in previous.instances.items():
        cluster = previous.cluster(instance.cluster)
        if instance.has_agent and cluster.owner and not (instance.is_claimed or instance.lost):
            command = f"etcd-node uninstall --cluster {instance.cluster} --name {name}"
            yield f"  {name} on {instance.address}\n    {command} --owner {cluster.owner}"


def _confirm(stack: str, question: str, flag: str) -> None:
    if sys.stdin.isatty():
        require_unchanged = confirmation.remember_basis(stack, confirmation.read_deployment(stack))
        if terminal.agrees(question):
            require_unchanged()
            return
    raise ReportedError(f"No changes were made. Confirm it in a terminal, or with {flag}")


def find_unreachable(
    uninstalls: Sequence[Uninstall], mend: Callable[[list[Login]], Collection[Login]] = lambda _: ()
) -> dict[str, tuple[str, str]]:
    """Return the host and the reason for each instance or monitor whose login fails.

    Each login is tried once. `mend` gets the logins that fail, and returns those that it has
    replaced by working ones.

    Raises ReportedError if sudo rejects the given password, or if all logins fail and one of them
    lacks a sudo password or a key in the agent. Otherwise such a machine counts as unreachable.
    """
    pairs = [(each.owner, each.login) for each in uninstalls]
    tried = sudo_password.distinct_logins(login for _, login in pairs)
    reasons = dict(zip(tried, for_each(logins.problem, tried), strict=True))
    if reason := sudoers.first_password_failure(reasons.values()):
        raise ReportedError(reason + ". No changes were made")
    if failed := [login for login in tried if reasons[login]]:
        reasons |= dict.fromkeys(mend(failed), "")
    # If the user only forgot -K or `ssh-add`, skipping all machines would delete the state and
    # leave all members running.
    if all(reasons.values()) and (asks := [*filter(sudoers.lacks_password, reasons.values())]):
        raise ReportedError(asks[0] + ". No changes were made")
    denied = (e for e in tried if e.agent and failures.kind_of(reasons[e]) is Kind.DENIED)
    if all(reasons.values()) and any(denied):
        raise ReportedError(
            Text(
                "no machine accepts a key of your SSH agent, so no changes were made. Fix: add the"
                " key with `ssh-add`, or name another with {etcd-cluster:relogin --ssh-key FILE}"
            )
        )
    return {name: (login.host, reasons[login]) for name, login in pairs if reasons[login]}


def _relogin(stack: str, failed: Collection[Login]) -> set[Login]:
    if replaced := relogin.replace_failed(stack, failed):
        hosts = ", ".join(sorted({login.host for login in replaced}))
        terminal.say(
            Text(
                "The SSH login in the state no longer works on {hosts}; the {inventory}'s replaces"
                " it.",
                hosts=hosts,
            )
        )
    return replaced


def describe_manual_uninstall(previous: StackRecord, name: str, host: str) -> str:
    """Describe what is left on a machine, with the command that removes it like a destroy."""
    node, words = previous.machine(name), ["etcd-monitor uninstall"]
    if node.claim is None:
        return f"  {name} on {host} goes with the uninstall of its machine"
    if instance := previous.instances.get(name):
        adoption = previous.cluster(instance.cluster).adoption
        if name in adoption.returning:
            command = f"etcd-node hand-back --cluster {instance.cluster} --name {name} --yes"
            if adoption.found and adoption.found.origin == OURS:
                command = "nothing: any stack can adopt it again"
            return f"  {name} on {host}, which keeps its data\n    {command}"
        words = [f"etcd-node uninstall --cluster {instance.cluster} --name {name}"]
    words += (f"--remove-{what}" for what in node.claim.uninstall_removes)
    if node.claim.skips_final_snapshot:
        words.append("--no-final-snapshot")
    return f"  {name} on {host}, data in {node.claim.data_dir}\n    {' '.join(words)} --yes"


def _refuse_during_migration(stack: str) -> None:
    decision = table.decide_during(Operation.MIGRATION, Operation.DESTROY)
    if decision.is_refused:
        # Put the rule's name before the commands, so that the message ends with the text to copy.
        problem = decision.append_rule(f"{decision.reason}, no changes were made")
        raise ReportedError(problem + f". Run: {_up_and_destroy(stack)}")
