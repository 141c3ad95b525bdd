"""Checks that machines have booted, and still hold their members."""

import re
from collections.abc import Iterator, Mapping
from itertools import starmap

from etcd_component.advice.codes import Coded
from etcd_component.advice.message import Message
from etcd_component.advice.remedy import Action, Command, Edit, Remedy, by_hand
from etcd_component.advice.text import Text, aside
from etcd_component.model import Instance
from etcd_component.model.errors import mask_secret
from etcd_component.model.login import host_and_port
from etcd_component.plan.machines import replaced_machines
from etcd_component.plan.observations import NO_CLAIM, NO_DATA, HostingMachine
from etcd_component.plan.types import ClusterPlan, StackPlan
from etcd_component.shared.machine.owner_file import names_instance
from etcd_component.ssh import Login
from etcd_component.ssh.connections.probe import Answer
from etcd_component.ssh.credentials import key_format
from etcd_component.ssh.diagnosis import failures
from etcd_component.ssh.diagnosis.equal_failures import MachineFailure, merge_failures
from etcd_component.state.records.cluster import ClusterRecord
from etcd_component.text.words import join_words


def refuse_unusable(stack: StackPlan) -> Iterator[Message]:
    """Refuse machines without a login or their member's data, and warn of doubtful ones."""
    gone, empty, is_preview = dict[str, str](), set[str](), stack.run.is_preview
    not_ready = dict[HostingMachine, Answer]()
    yield from _report_sudo_password(stack)
    for machine, answer in stack.observed.machines.items():
        login, instance = machine.node.login, machine.instance
        if answer.is_of_password:
            continue
        if instance and machine.moves:
            record = stack.previous.cluster(instance.cluster)
            yield from filter(None, [_check_move(record, instance, answer)])
        elif answer.mismatch and not machine.is_new:
            if instance and answer.mismatch is login and not answer.answered_by:
                gone[machine.name] = Coded(
                    "machine-has-other-host-key",
                    "{problem} (if only its key is new, {cure})",
                    problem=answer.problem,
                    cure=aside(answer.remedy),
                )
            else:
                yield _no_login_problem(machine, answer)
        elif answer.problem and (machine.reason_to_wait(answer) or login.lacks_host_key):
            not_ready[machine] = answer
        elif answer.problem and instance and machine.node.resource_ids:
            yield _unchecked_warning(instance, answer)
        elif instance and not (plan := stack.cluster(instance.cluster)).restore:
            if NO_DATA in answer.output and not (is_preview and machine.reason_to_wait(answer)):
                empty.add(machine.name)
            if not machine.is_new and (loss := _describe_loss(plan, instance, answer)):
                gone[machine.name] = loss
        yield from _warn_of_first_uses(login, answer.login, is_preview=is_preview)
    yield from (
        _warn_of_unready(not_ready) if is_preview else starmap(_no_login_problem, not_ready.items())
    )
    for plan in stack.clusters:
        yield from replaced_machines.refusals(plan, gone, empty)


def _report_sudo_password(stack: StackPlan) -> Iterator[Message]:
    """Report a missing or wrong sudo password once for all machines.

    Refuse if the update depends on checking one of these machines, and otherwise warn.
    """
    failed = {each: it for each, it in stack.observed.machines.items() if it.is_of_password}
    is_needed = any(
        each.is_new or each.is_replaced or each.moves or each.node.login.lacks_host_key
        for each in failed
    )
    if first := next(iter(failed.values()), None):
        text = Coded("machines-without-sudo", "not checked, because {why}", why=first.problem)
        place = ", ".join(each.name for each in failed)
        yield Message.refusal(place, text, first.remedy, only_warns=not is_needed)


def _warn_of_unready(answers: Mapping[HostingMachine, Answer]) -> Iterator[Message]:
    """Warn once for each reason why machines do not accept an SSH login yet."""
    remedies = {machine.name: answer.remedy for machine, answer in answers.items()}
    for shared in merge_failures(
        MachineFailure(machine.name, machine.node.login.host, answer.problem)
        for machine, answer in answers.items()
    ):
        text = Coded(
            "machine-not-ready",
            "{names} {are} not ready yet ({why})",
            names=join_words(shared.names),
            are="are" if len(shared.names) > 1 else "is",
            why=mask_secret(shared.words),
        )
        remedy = remedies[shared.names[0]]
        remedy = remedy and Remedy("if that lasts, {fix}", fix=remedy + shared.likewise)
        yield Message.warning("", text, remedy)


def _unchecked_warning(instance: Instance, answer: Answer) -> Message:
    """Return the warning for a machine that could not be checked.

    The machine may have been replaced unnoticed, because some clouds give a new machine the ID of
    the old one.
    """
    text = Coded(
        "machine-not-checked",
        "{name} cannot be checked ({why})",
        name=instance.name,
        why=mask_secret(answer.problem),
    )
    if answer.is_of_sudo:
        return Message.warning("", text, answer.remedy)
    advice = Text(
        "if its machine was replaced, its member is gone: set {etcd_rejoin:{number}} on its node",
        number=instance.rejoin + 1,
    )
    return Message.warning("", text, by_hand(Action.DECIDE, advice))


def _warn_of_first_uses(before: Login, after: Login, *, is_preview: bool) -> Iterator[Message]:
    outcome = "the update pins the key that it finds" if is_preview else "it is pinned from now on"
    for old, new in ((before, after), (before.bastion, after.bastion)):
        if old and new and new.host_key and not old.host_key:
            key = f"{new.host_key.split()[0]} {key_format.fingerprint(new.host_key)}"
            place = "first use of " + host_and_port(new.host, new.port)
            text = Coded(
                "host-key-first-use", "its host key is {key}; {outcome}", key=key, outcome=outcome
            )
            yield Message.warning(place, text, afterwards="")


def _describe_loss(plan: ClusterPlan, instance: Instance, answer: Answer) -> str:
    """Return what the machine has lost; empty if nothing, or if this update restores it."""
    member, has_data = plan.members[instance.name], plan.previous.instance(instance.name).is_present
    if NO_DATA in answer.output and has_data and not member.rejoins:
        return Coded(
            "machine-without-data",
            "its machine has no data in {data_dir} (is its disk mounted?)",
            data_dir=instance.data_dir,
        )
    if NO_CLAIM in answer.output and not member.repairs:
        return Coded("machine-without-installation", "it is no longer installed on its machine")
    return ""


def _no_login_problem(machine: HostingMachine, answer: Answer) -> Message:
    seconds = machine.node.login.boot_seconds
    fix = answer.remedy or by_hand(
        Action.LOOK,
        Text(
            "check its address, firewall and login; if it needs longer, raise {etcd:sshBootTimeout}"
        ),
    )
    has_new_key = answer.mismatch is machine.node.login and not answer.answered_by
    if machine.instance and has_new_key and machine.node.login.first_use:
        fix += Text(
            "; {etcd_rejoin:{number}} drops a key pinned on first use",
            number=machine.instance.rejoin + 1,
        )
    waited = f" within {seconds} s" if seconds and machine.reason_to_wait(answer) else ""
    return Message.refusal(
        machine.name,
        Coded(
            "machine-without-login",
            "no SSH login{waited}: {problem}",
            waited=waited,
            problem=answer.problem,
        ),
        fix,
    )


def _check_move(previous: ClusterRecord, instance: Instance, answer: Answer) -> Message | None:
    """Return a refusal unless the machine at the new address holds this member's data.

    The owner file, whose content is in `answer`, says which member the data belongs to.
    """
    record = dict(re.findall(r"^(\w+)=(.*)$", answer.output, re.MULTILINE))
    owner = previous.owner
    other = record.get("name", "")
    reason: str
    if answer.answered_by == instance.name and instance.node.login.known_in:
        reason = Coded(
            "move-with-outdated-known-hosts",
            "its machine answers there, but known_hosts has another key for that address",
        )
        fix = Remedy(
            "run {forget}", forget=Command(failures.forget_host_command(instance.node.login))
        )
    elif answer.answered_by not in {"", instance.name}:
        reason, fix = answer.problem, by_hand(Action.LOOK, Text("check address and {etcd_seq}"))
    elif answer.mismatch:
        reason = answer.problem
        fix = by_hand(
            Action.LOOK,
            Text(
                "check address and {etcd_seq}; if they are right, put that machine's key into"
                " known_hosts"
            ),
        )
    elif answer.problem:
        reason = Coded("move-without-login", "no SSH login ({problem})", problem=answer.problem)
        fix = by_hand(Action.LOOK, Text("check the address, and {ansible_host} if it is set"))
        if answer.remedy:
            fix += "; if that is right, " + answer.remedy
    elif names_instance(record, instance.cluster, instance.name, owner):
        return None
    elif record.get("owner") == owner and other in previous.instances.keys() - {instance.name}:
        reason = Coded(
            "move-to-other-member",
            "this machine is {other}, and the number of a member cannot change",
            other=other,
        )
        fix = Remedy(
            "give this address {seq}",
            seq=Edit("etcd_seq", previous.instances[other].seq, instance.name),
        )
    elif not other and NO_DATA not in answer.output:
        reason = Coded(
            "move-to-unclaimed-data",
            "the data in {data_dir} there belongs to no stack",
            data_dir=instance.data_dir,
        )
        fix = by_hand(
            Action.LOOK,
            "check the address. If the member was handed back to its former tool, undo this edit,"
            " and give the machine its former address again",
        )
    else:
        reason = Coded(
            "move-without-data", "its data is not in {data_dir} there", data_dir=instance.data_dir
        )
        fix = by_hand(Action.LOOK, "check the address, and mount its data disk")
    return _move_refusal(previous, instance, reason, fix)


def _move_refusal(previous: ClusterRecord, instance: Instance, reason: str, fix: Remedy) -> Message:
    """Refuse a new address at which the member's data was not found."""
    name, location = instance.name, instance.node.address
    former = previous.instances[name].address
    replacement = (
        replaced_machines.advise_new_member(instance, former)
        if instance.node.resource_ids
        else Text(
            "delete the {line} of {former} and add {location} with a new {etcd_seq} in the same"
            " edit: the new member joins before {name} leaves",
            former=former,
            location=location,
            name=name,
        )
    )
    return Message.refusal(
        location,
        Coded(
            "move-not-verified",
            "according to the state, {name} is a member on {former} and cannot be moved to"
            " {location}: {reason}",
            name=name,
            former=former,
            location=location,
            reason=reason,
        ),
        Remedy(
            "{fix}. If this is another machine that replaces it, {replacement}",
            fix=fix,
            replacement=replacement,
        ),
    )
