"""The commands `removal` and `destroy`: a `pulumi destroy` that works without some machines.

Pulumi fails if it cannot log in to uninstall. For a Command without `delete` it makes no
connection, so those of unreachable machines lose it in the state, and get it back afterwards.
"""

import sys
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from functools import partial
from typing import Any

from etcd_component.advice.text import Text, either
from etcd_component.cli import relogin
from etcd_component.cli.project import pulumi, say
from etcd_component.cli.recover import recover
from etcd_component.model import resource_names, resource_types
from etcd_component.model.errors import ReportedError
from etcd_component.observe import dependents, hand_backs, logins
from etcd_component.plan import migration
from etcd_component.preview.dependents import warnings
from etcd_component.preview.removals import leaving
from etcd_component.shared.adoption.found import OURS
from etcd_component.shared.io.parallel import for_each
from etcd_component.shared.operations import table
from etcd_component.shared.operations.operations import Operation
from etcd_component.ssh import Login
from etcd_component.state import adoption, applied, backend, last_update, record
from etcd_component.state.values import login_of

_Resource = Mapping[str, Any]


def removal(stack: str) -> None:
    """Print what a destroy removes. Raises ReportedError."""
    exported = backend.export_state(stack, secrets=False)
    for line in (*leaving(last_update.parse(exported)), *_others(exported)):
        print(line)


def _others(exported: Mapping[str, Any]) -> list[str]:
    resources = filter(resource_types.is_foreign, exported["deployment"].get("resources") or ())
    lines = [f"  {each['type']} {resource_names.of_urn(each['urn'])}" for each in resources]
    loss = "A machine or disk among them loses its final snapshot and its local backups."
    return lines and ["The stack has other resources, which are destroyed, too:", *lines, loss]


def run(stack: str, *, skip_unreachable: bool, everything: bool, **flags: bool) -> int:
    """Destroy a stack; return Pulumi's exit status. Raises ReportedError."""
    recover(stack)
    exported = backend.export_state(stack)
    previous, others = last_update.parse(exported), _others(exported)
    if previous.protected:
        raise ReportedError(
            Text(
                "the cluster {name} is protected, no changes were made. Set {etcd_safeguard}"
                " {also} to false, then: etcd-cluster up {stack} && etcd-cluster destroy {stack}",
                name=min(previous.protected),
                also=either("(in a program: safeguard, and protect)", "and `protect`"),
                stack=stack,
            )
        )
    if migration.pending(previous):
        _refuse_during_migration(stack)
    say(*leaving(previous, handed_back=hand_backs.observed(previous)), *others)
    if others and not everything:
        say("To keep them, delete the cluster from the program and run `pulumi up` instead.")
        _confirm("Destroy them, too?", "--all")
    if flags.get("skip_preview") and not flags.get("yes"):  # Pulumi would not ask.
        _confirm(f"Destroy the stack {stack}?", "--yes")
    commands = [*filter(_uninstalls, exported["deployment"].get("resources") or ())]
    failed = unreachable(commands, partial(_relogin, stack))
    if failed:
        say("Login failed on these machines, so nothing can be uninstalled there now:")
        say(*(f"  {name} on {host}: {reason}" for name, (host, reason) in failed.items()))
        say(
            "If the SSH user, key, port or bastion has changed, correct the stack file, or run"
            f" `etcd-cluster relogin {stack}` with --ssh-user or --ssh-key. If a machine has a new"
            " address, run `pulumi up` with that address. Then repeat this."
        )
        if not skip_unreachable:
            _confirm("Skip them and destroy everything else?", "--skip-unreachable")
    if texts := warnings(dependents.harmed(previous, {*map(_owner, commands)} - failed.keys())):
        say(*(f"warning: {text}." for text in texts))
        if flags.get("skip_preview") and not flags.get("yes"):
            _confirm("Destroy it nevertheless?", "--yes")
    # A node that keeps its guard refuses the uninstall, so both are skipped.
    skip_uninstalls(stack, [each["urn"] for each in commands if _owner(each) in failed])
    try:
        status = pulumi("destroy", stack, **flags)
    finally:
        if failed:
            skip_uninstalls(stack, ())
    if status == 0 and failed:
        say("", "Everything else was destroyed. When these machines are back, run there as root:")
        say(*(by_hand(previous, name, host) for name, (host, _) in failed.items()))
    if status == 0 and (lines := [*_unrecorded_claims(previous)]):
        say("", "An interrupted update may have left `etcd-node` here. If so, run there as root:")
        say(*lines)
    return status


def _unrecorded_claims(previous: last_update.LastUpdate) -> Iterator[str]:
    """The machines that got the agent, and whose claim Pulumi may have missed.

    The claim may also have been refused because of another stack's member. With `--owner`, the
    command leaves that alone.
    """
    for name, instance in previous.instances.items():
        cluster = record.cluster_record(previous, instance.cluster)
        if (
            cluster.of(name).has_agent
            and cluster.owner
            and not (instance.contacted or instance.lost)
        ):
            command = f"etcd-node uninstall --cluster {instance.cluster} --name {name}"
            yield f"  {name} on {instance.address}\n    {command} --owner {cluster.owner}"


def _confirm(question: str, flag: str) -> None:
    if sys.stdin.isatty():
        print(f"{question} [y/N] ", end="", file=sys.stderr, flush=True)
        if sys.stdin.readline().strip().lower() in {"y", "yes"}:
            return
    raise ReportedError(f"No changes were made. Confirm it in a terminal, or with {flag}")


def _owner(command: _Resource) -> str:
    """The name of its instance, or of the monitor."""
    name = resource_names.of_urn(command["urn"])
    return resource_names.owner_of(name, "node") or resource_names.owner_of(name, "guard") or name


def _uninstalls(resource: _Resource) -> bool:
    # Pulumi runs nothing for what is deleted with its cluster, nor for a lost machine.
    return (
        resource["type"] == resource_types.COMMAND
        and not resource_types.is_foreign(resource)
        and "delete" in (resource.get("inputs") or {})
        and not (resource.get("deletedWith") or resource.get("retainOnDelete"))
    )


def unreachable(
    commands: Sequence[_Resource], mend: Callable[[list[Login]], Collection[Login]] = lambda _: ()
) -> dict[str, tuple[str, str]]:
    """Host and reason for each instance or monitor where a login fails; each is tried once.

    `mend` gets the logins that fail, and returns those that it has replaced by working ones.
    """
    pairs = [(_owner(command), login_of(command["inputs"])) for command in commands]
    tried = [*{login for _, login in pairs}]
    reasons = dict(zip(tried, for_each(logins.problem, tried), strict=True))
    if failed := [login for login in tried if reasons[login]]:
        reasons |= dict.fromkeys(mend(failed), "")
    return {name: (login.host, reasons[login]) for name, login in pairs if reasons[login]}


def _relogin(stack: str, failed: Collection[Login]) -> set[Login]:
    if replaced := relogin.replace_failed(stack, failed):
        hosts = ", ".join(sorted({login.host for login in replaced}))
        say(
            Text(
                "The SSH login in the state no longer works on {hosts}; the {inventory}'s replaces"
                " it.",
                hosts=hosts,
            )
        )
    return replaced


def by_hand(previous: last_update.LastUpdate, name: str, host: str) -> str:
    """What is left on a machine, and the command that removes it as the destroy would have."""
    node, words = applied.read(previous, name), ["etcd-monitor uninstall"]
    if node.claim is None:
        return f"  {name} on {host} goes with the uninstall of its machine"
    if instance := previous.instances.get(name):
        if name in adoption.returning(previous, instance.cluster):
            command = f"etcd-node hand-back --cluster {instance.cluster} --name {name} --yes"
            if (record := adoption.recorded(previous, instance.cluster)) and record.origin == OURS:
                command = "nothing: any stack can adopt it again"
            return f"  {name} on {host}, which keeps its data\n    {command}"
        words = [f"etcd-node uninstall --cluster {instance.cluster} --name {name}"]
    words += (f"--remove-{what}" for what in node.claim.uninstall_removes)
    if node.skips_final_snapshot:
        words.append("--no-final-snapshot")
    return f"  {name} on {host}, data in {node.claim.data_dir}\n    {' '.join(words)} --yes"


def skip_uninstalls(stack: str, urns: Collection[str]) -> None:
    """Change the state so that the deletion of these Commands, and of no others, runs nothing.

    Pulumi runs the `delete` of the outputs. The inputs keep it, so that the next run can restore
    what an interrupted one has changed. Raises ReportedError.
    """
    state, changed = backend.export_state(stack, secrets=False), False
    for command in filter(_uninstalls, state["deployment"].get("resources") or ()):
        outputs = command.get("outputs")
        if outputs and ("delete" in outputs) == (command["urn"] in urns):
            changed = True
            if outputs.pop("delete", None) is None:
                outputs["delete"] = command["inputs"]["delete"]
    if changed:
        backend.import_state(stack, state)


def _refuse_during_migration(stack: str) -> None:
    ruling = table.during(Operation.MIGRATION, Operation.DESTROY)
    if ruling.is_refused:
        # The name comes before the commands, which are there to be copied.
        problem = ruling.named(f"{ruling.reason}, no changes were made")
        raise ReportedError(
            problem + f". Run: etcd-cluster up {stack} && etcd-cluster destroy {stack}"
        )
