"""The checks that refuse an update early, where `SudoSettings.objection` would stop it halfway.

An update that changes a member or the monitor refuses if their sudo was seen to record secrets.
A server that only runs a client of etcd gets no secrets then, and holds up no recovery.
"""

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, replace
from functools import partial

from etcd_component.advice.codes import Coded
from etcd_component.advice.message import Message
from etcd_component.advice.remedy import UP, Action, Remedy, by_hand
from etcd_component.advice.text import Text, parameter
from etcd_component.model import Node, resource_names
from etcd_component.plan import recovery
from etcd_component.plan.members import deletions
from etcd_component.plan.types import StackPlan
from etcd_component.ssh.diagnosis.equal_failures import MachineFailure, merge_failures
from etcd_component.ssh.sudo.sudo_listing import Account, Recording, account_of

_AS_ROOT = Text(
    "; or log in as root, with {setting}, or with {ansible_user} where that is set",
    setting=parameter("etcd:sshUser", "root"),
)


@dataclass(frozen=True, slots=True)
class Recipient:
    """A machine to which an update may send secrets."""

    name: str
    """The name of the instance or of the monitor; empty for a server in a client's `hosts`."""
    node: Node
    is_first: bool
    """Whether the machine has had no secret from this stack."""
    prints_secrets: bool = False
    """Whether a command's output has secrets too, as in an adoption or a restore.

    The inspection for either sends secrets even in a preview.
    """

    is_recorded: bool = False
    """Whether its login is that in the state, which no edit changes."""

    @property
    def account(self) -> Account:
        """The key of the machine in `Observations.sudo`."""
        return account_of(self.node.login)

    @property
    def title(self) -> str:
        """The machine's name in a message."""
        return f"{self.name} ({self.node.address})" if self.name else f"server {self.node.address}"


def check(stack: StackPlan) -> Iterator[Message]:
    """Refuse to send secrets to a sudo that records them, or skip a client's server."""
    return _report(stack, (*list_nodes(stack), *list_new_servers(stack)), partial(_refuses, stack))


def refuse_before_inspection(stack: StackPlan) -> Iterator[Message]:
    """Refuse an adoption or a restore before its inspection sends secrets to such a sudo."""
    inspected = [each for each in list_nodes(stack) if each.prints_secrets]
    yield from _report(stack, inspected, lambda _: True)
    yield from _refuse_unanswered(stack, inspected, "nothing is inspected", only_late=True)


def refuse_deletions(stack: StackPlan) -> Iterator[Message]:
    """Refuse the deletions whose login has such a sudo. Many of them send root's password."""
    machines = [*list_deletions(stack)]
    for each in (
        *_report(stack, machines, lambda _: True),
        *_refuse_unanswered(stack, machines, "nothing is deleted", only_late=stack.run.is_preview),
    ):
        yield replace(each, is_refusal=not deletions.only_warns(stack))


def _refuse_unanswered(
    stack: StackPlan, recipients: Iterable[Recipient], outcome: str, *, only_late: bool
) -> Iterator[Message]:
    """Refuse each machine whose listing has not answered; `only_late` if it answers SSH."""
    for each in recipients:
        settings = stack.observed.sudo.get(each.account)
        if settings and settings.failure and (settings.is_late or not only_late):
            text = Coded(
                "sudo-not-listed",
                "{outcome}, because its sudo could not be checked: {reason}",
                outcome=outcome,
                reason=settings.objection,
            )
            yield Message.refusal(each.title, text)


def _report(
    stack: StackPlan, recipients: Iterable[Recipient], refuses: Callable[[Recipient], bool]
) -> Iterator[Message]:
    found: dict[tuple[bool, bool], dict[str, tuple[Recipient, Recording]]] = defaultdict(dict)
    for each in recipients:
        settings = stack.observed.sudo.get(each.account)
        recording = settings.recording if settings else None
        if recording and (recording.records_input or each.prints_secrets):
            found[refuses(each), each.is_first][each.title] = each, recording
    for (is_refused, is_first), machines in found.items():
        for shared in merge_failures(
            MachineFailure(title, each.node.login.host, recording.problem + recording.fix)
            for title, (each, recording) in machines.items()
        ):
            recipient, recording = machines[shared.names[0]]
            fix = by_hand(Action.OTHER, recording.fix + shared.likewise)
            if is_refused:
                fix += "" if recipient.is_recorded else _AS_ROOT
                yield _refusal(shared.place, recording, fix, is_first=is_first)
            else:
                yield _skip(shared.place, recording, fix)


def list_nodes(stack: StackPlan) -> Iterator[Recipient]:
    """Yield the machines of the members and of the monitor that the update may change."""
    for plan in stack.clusters:
        # An adoption begins with an inspection that sends the passwords to all members.
        has_begun = bool(plan.adopting and plan.adoption and plan.adoption.has_begun)
        for member in plan.present:
            node = member.instance.node
            if plan.adopting or (
                stack.run.may_update(member.name) and not member.instance.is_absent
            ):
                has_had = has_begun or member.is_moving or stack.previous.has_sent_secrets_to(node)
                yield Recipient(member.name, node, not has_had, bool(plan.adopting or plan.restore))
    monitor = stack.configuration.monitor
    if monitor and not monitor.lost and stack.run.may_update(resource_names.MONITOR):
        has_had = bool(monitor.former_address) or stack.previous.has_sent_secrets_to(monitor.node)
        yield Recipient(resource_names.MONITOR, monitor.node, not has_had)


def list_deletions(stack: StackPlan) -> Iterator[Recipient]:
    """Yield the machines on which Pulumi is about to delete, each with its login in the state."""
    for login in dict.fromkeys(each.login for each in deletions.find_pending(stack)):
        yield Recipient("a deletion", Node(login.host, login), is_first=False, is_recorded=True)


def list_new_servers(stack: StackPlan) -> Iterator[Recipient]:
    """Yield the servers in the clients' `hosts` that have had no secret.

    The delivery itself asks the sudo of the others, in the session that it opens anyway.
    """
    for server in stack.configuration.servers:
        if not stack.previous.has_sent_secrets_to(server):
            yield Recipient("", server, is_first=True)


def _refuses(stack: StackPlan, recipient: Recipient) -> bool:
    """Return whether a recording sudo stops the update. Otherwise the update skips the server."""
    if recipient.name:
        return True
    if not stack.run.is_update or stack.run.is_limited or recovery.is_idle_component(stack):
        return False
    return not any(recovery.waits_for_no_server(stack, plan) for plan in stack.clusters)


def _refusal(place: str, recording: Recording, fix: Remedy, *, is_first: bool) -> Message:
    text = Coded("secrets-recorded", "{problem}", problem=recording.problem)
    return Message.refusal(place, text, fix if is_first else fix + recording.AFTERMATH)


def _skip(place: str, recording: Recording, fix: Remedy) -> Message:
    text = Coded(
        "server-skipped-for-sudo", "it gets no files, because {problem}", problem=recording.problem
    )
    # The delivery names the server again at the end of the update.
    return Message.warning(place, text, fix + Remedy("; then run {up}", up=UP), afterwards="")
