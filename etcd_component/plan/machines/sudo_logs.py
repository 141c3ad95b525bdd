"""The check that keeps the stack's secrets out of sudo's I/O log.

An update refuses to send a machine its first secrets if the machine's sudo was seen to record them.
If the machine has had secrets, a refusal would come too late, so the update only warns. So does a
recovery, which skips such a machine if that only runs a client of etcd.
"""

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from enum import Enum, auto
from functools import partial

from etcd_component.advice.codes import Coded
from etcd_component.advice.message import Message
from etcd_component.advice.remedy import UP, Action, Remedy, by_hand
from etcd_component.model import Node, resource_names
from etcd_component.plan import recovery
from etcd_component.plan.types import StackPlan
from etcd_component.ssh.diagnosis.equal_failures import MachineFailure, merge_failures
from etcd_component.ssh.sudo.sudo_listing import Account, Recording, account_of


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

    @property
    def account(self) -> Account:
        """The key of the machine in `Observations.sudo`."""
        return account_of(self.node.login)

    @property
    def title(self) -> str:
        """The machine's name in a message."""
        return f"{self.name} ({self.node.address})" if self.name else f"server {self.node.address}"


class _Outcome(Enum):
    REFUSE = auto()
    SKIP = auto()
    WARN = auto()


def check(stack: StackPlan) -> Iterator[Message]:
    """Refuse to send first secrets to a sudo that records them, and warn of the other machines."""
    return _report(stack, (*list_nodes(stack), *list_new_servers(stack)), partial(_decide, stack))


def refuse_before_inspection(stack: StackPlan) -> Iterator[Message]:
    """Refuse an adoption or a restore before its inspection sends first secrets to such a sudo."""
    if not recovery.may_be_exempt(stack):
        inspected = (each for each in list_nodes(stack) if each.is_first and each.prints_secrets)
        yield from _report(stack, inspected, lambda _: _Outcome.REFUSE)


def _report(
    stack: StackPlan, recipients: Iterable[Recipient], decide: Callable[[Recipient], _Outcome]
) -> Iterator[Message]:
    found: dict[_Outcome, dict[str, tuple[Recipient, Recording]]] = defaultdict(dict)
    for each in recipients:
        settings = stack.observed.sudo.get(each.account)
        recording = settings.recording if settings else None
        if recording and (recording.records_input or each.prints_secrets):
            found[decide(each)][each.title] = each, recording
    for outcome, machines in found.items():
        for shared in merge_failures(
            MachineFailure(title, each.node.login.host, recording.problem + recording.fix)
            for title, (each, recording) in machines.items()
        ):
            _, recording = machines[shared.names[0]]
            yield _describe(outcome, shared.place, recording, shared.likewise)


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


def list_new_servers(stack: StackPlan) -> Iterator[Recipient]:
    """Yield the servers in the clients' `hosts` that have had no secret.

    The delivery itself warns of the sudo on the others.
    """
    for server in stack.configuration.servers:
        if not stack.previous.has_sent_secrets_to(server):
            yield Recipient("", server, is_first=True)


def _decide(stack: StackPlan, recipient: Recipient) -> _Outcome:
    if not recipient.is_first:
        return _Outcome.WARN
    is_recovery = recovery.is_exempt(stack)
    if recipient.name:
        return _Outcome.WARN if is_recovery else _Outcome.REFUSE
    delivers = stack.run.is_update and not stack.run.is_limited
    return _Outcome.REFUSE if delivers and not is_recovery else _Outcome.SKIP


def _describe(outcome: _Outcome, place: str, recording: Recording, likewise: str) -> Message:
    fix = by_hand(Action.OTHER, recording.fix + likewise)
    if outcome is _Outcome.REFUSE:
        text = Coded("first-secrets-recorded", "{problem}", problem=recording.problem)
        return Message.refusal(place, text, fix)
    if outcome is _Outcome.SKIP:
        text = Coded(
            "server-skipped-for-sudo",
            "it gets no files, because {problem}",
            problem=recording.problem,
        )
        fix += Remedy("; then run {up}", up=UP)
        # The delivery names the server again at the end of the update.
        return Message.warning(place, text, fix, afterwards="")
    fix += recording.AFTERMATH
    return Message.warning(place, recording.exposure, fix)
