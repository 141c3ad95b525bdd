"""Checks that stop deletions.

Pulumi deletes resources last, and only if the program succeeds. So failing the program prevents the
deletions, even after the update's other steps have run.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace

from etcd_component.advice.codes import Coded
from etcd_component.advice.message import Message
from etcd_component.advice.remedy import UP, Action, Remedy, by_hand
from etcd_component.advice.text import Text, either, join
from etcd_component.model.login import Login, SudoAttempt
from etcd_component.plan.machines import ssh_logins
from etcd_component.plan.observations import OutdatedLogin
from etcd_component.plan.types import StackPlan
from etcd_component.ssh.diagnosis.failures import RELOGIN, kind_of
from etcd_component.ssh.sudo import sudoers
from etcd_component.state.records.stack import Deletion
from etcd_component.text.words import join_words


def find_pending(plan: StackPlan) -> list[Deletion]:
    """Return the Commands in the state that the program has not registered again."""
    own = {each.name for each in plan.configuration.clusters}
    return [
        each
        for each in plan.previous.deletions
        if each.name not in plan.run.commands and (plan.run.whole_stack or each.cluster in own)
    ]


def refuse_losing_sound_data(stack: StackPlan) -> Iterator[Message]:
    """Refuse a shrink that would leave only voters that could not start again."""
    for plan in stack.clusters:
        voters = [each.name for each in plan.cluster.voters]
        sound = [each.name for each in plan.undeclared if each.name in stack.observed.sound_data]
        if sound and all(name in stack.observed.damaged_data for name in voters):
            yield Message.refusal(
                "",
                Coded(
                    "removal-of-last-sound-data",
                    "{leaving} cannot leave: {damaged} could not start again, so no voter would"
                    " have complete data on its disk. Nothing was removed",
                    leaving=join_words(sound),
                    damaged=join_words(voters),
                ),
                by_hand(
                    Action.UNDO_EDIT,
                    Text("undo the removal, and follow {etcd-cluster:status} first"),
                ),
                only_warns=only_warns(stack),
            )


def refuse_outdated_logins(plan: StackPlan) -> Iterator[Message]:
    """Refuse deletions that would fail, because they use the SSH login in the state."""
    if outdated := plan.observed.outdated_logins:
        yield replace(_logins_problem(outdated), is_refusal=not only_warns(plan))


def warn_of_former_launchers(plan: StackPlan) -> Iterator[Message]:
    """Warn if the state has release 0.7's script around `ssh`, which cannot pass a sudo password.

    Pulumi deletes with the script in the state. The warning is for deletions that this program
    cannot check beforehand, such as those of `--replace` and of a destroy.
    """
    logins = (each.login for each in plan.previous.deletions if each.login.sudo)
    is_outdated = any(each.sudo_attempt is SudoAttempt.NONE for each in logins)
    if plan.run.has_sudo_password and is_outdated and not plan.observed.outdated_logins:
        text = Coded(
            "launcher-without-password",
            "the state has the script for `ssh` of release 0.7, with which a removal or a destroy"
            " fails where sudo asks for a password",
        )
        remedy = Remedy("run {relogin} once, which restarts nothing", relogin=RELOGIN)
        yield Message.warning("", text, remedy)


def refuse_leaving_without_login(plan: StackPlan) -> Iterator[Message]:
    """Refuse an update after an unfinished destroy if a leaving member's SSH login is outdated."""
    if outdated := plan.observed.outdated_logins:
        yield _logins_problem(outdated)


def only_warns(plan: StackPlan) -> bool:
    """Return whether to warn instead of refusing.

    In an update, the refusal comes after the other steps and stops only the deletions. A failed
    preview would stop those steps too, so a preview only warns in a recovery, or if the run need
    not complete all steps.
    """
    return plan.run.is_preview and (ssh_logins.may_recover(plan) or not plan.run.needs_all_steps)


def _describe_machine(login: Login) -> str:
    """Return the machine of a login, with the user and the port if the stack sets them."""
    user = f"{login.user}@" if login.user else ""
    return user + login.host + (f", port {login.port}" if login.port else "")


def _logins_problem(outdated: Sequence[OutdatedLogin]) -> Message:
    if reason := sudoers.first_password_failure(each.reason for each in outdated):
        text = Coded("deletions-without-sudo", "Nothing is deleted, because {why}", why=reason)
        return Message.refusal("", text)
    lines = [
        Coded(
            "recorded-login-fails",
            "  {names} on {machine}: {reason}",
            names=join_words(each.needed_by),
            machine=_describe_machine(each.login),
            reason=each.reason,
        )
        for each in outdated
    ]
    # Each reason includes a remedy, so add none.
    if all(kind_of(each.reason) for each in outdated):
        text = Coded(
            "deletions-would-fail",
            "These deletions would fail, so nothing is deleted:\n{failed}",
            failed=join("\n", lines),
        )
        return Message.refusal("", text)
    if all(each.login.uses_openssh for each in outdated):
        return _openssh_problem(lines)
    text = Coded(
        "deletions-need-relogin",
        "Pulumi deletes with the SSH login in the state, which no longer works, so nothing is"
        " deleted:\n{failed}\nThe state needs today's login",
        failed=join("\n", lines),
    )
    flags = either("", " with --ssh-user or --ssh-key")
    remedy = Remedy("run {relogin}{flags}, and then {up}", relogin=RELOGIN, flags=flags, up=UP)
    return Message.refusal("", text, remedy)


def _openssh_problem(lines: Sequence[str]) -> Message:
    """Return the refusal for steps that have no key in the state, which `relogin` cannot fix."""
    text = Coded(
        "no-login-to-delete",
        "Pulumi deletes with the SSH settings of the last update, which do not work for you, so"
        " nothing is deleted:\n{failed}",
        failed=join("\n", lines),
    )
    own = by_hand(Action.LOOK, "correct your ~/.ssh/config or your keys")
    other = "if the stack's settings have changed, update once without the removal first"
    return Message.refusal("", text, own.with_alternatives(other))
