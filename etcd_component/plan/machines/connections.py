"""Refusals for SSH ports that send no banner, and for uploads that would fail.

Pulumi's command provider, which runs the steps over SSH, would hang at such a port, and would not
explain a failed upload.
"""

from collections.abc import Iterator
from dataclasses import replace
from typing import Final

from etcd_component.advice.codes import Coded
from etcd_component.advice.message import Message
from etcd_component.advice.remedy import Action, by_hand
from etcd_component.advice.text import Text, either, join
from etcd_component.model.resource_names import MONITOR
from etcd_component.plan.observations import SilentPort, UploadTrial
from etcd_component.plan.types import StackPlan

_OTHER_LOGIN: Final = Text(
    "log in as a user who has sudo, your key and a home on a local disk: set {etcd:sshUser}, or"
    " {ansible_user} on this {host}"
)


def refuse_silent_ports(plan: StackPlan) -> Iterator[Message]:
    """Refuse an update while an SSH port accepts connections and sends no banner."""
    for port in plan.observed.silent_ports:
        yield _warning_in_preview(plan, _port_problem(port))


def refuse_failing_uploads(plan: StackPlan) -> Iterator[Message]:
    """Refuse an update that could not upload its files."""
    for name, trial in plan.observed.uploads.items():
        for problem in upload_problems(
            trial, f"{name} ({plan.configuration.nodes[name].login.host})"
        ):
            yield _warning_in_preview(plan, problem)


def _warning_in_preview(plan: StackPlan, problem: Message) -> Message:
    if not plan.run.is_preview:
        return problem
    remedy = problem.remedy + ". An update is refused until then"
    return replace(problem, remedy=remedy, is_refusal=False)


def _port_problem(port: SilentPort) -> Message:
    address = f"[{port.host}]:{port.port}" if ":" in port.host else f"{port.host}:{port.port}"
    users = ", ".join("the monitor" if name == MONITOR else name for name in port.users)
    subject = f"{users} at {address}"
    if port.is_bastion:
        subject = f"the bastion {address} of {users}"
        where = Text("({etcd:sshBastion}, or ProxyJump in ~/.ssh/config)")
    elif port.users == (MONITOR,):
        where = Text(
            "in {etcd_monitor}; if it is gone for good, set `{lost}` there",
            lost=either("lost: true", "lost=True"),
        )
    else:
        where = Text(
            "({ansible_host}, {ansible_port}); if it is gone for good, set `{etcd_lost:true}`"
        )
    fix = "restart its sshd (the machine only if that fails), or correct its address or port "
    return Message.refusal(
        "",
        Coded(
            "ssh-banner-missing",
            "{subject} accepts connections but shows no SSH banner within {seconds:.0f} seconds:"
            " the machine or only its sshd hangs, or another program has that port",
            subject=subject,
            seconds=port.seconds,
        ),
        by_hand(Action.DECIDE, fix + where),
    )


def upload_problems(trial: UploadTrial, place: str = "") -> Iterator[Message]:
    """Yield each reason why an upload to one machine would fail."""
    if trial.home_fault:
        text = Coded(
            "upload-home-unusable",
            "no file can be uploaded, because {reason}",
            reason=trial.home_fault,
        )
        other = "give root a home on a local disk" if trial.is_roots_home else _OTHER_LOGIN
        advice: str = join("; or ", filter(None, (trial.home_fix, other)))
        yield Message.refusal(place, text, by_hand(Action.OTHER, advice))
    if trial.greeting is not None:
        text = Coded(
            "upload-login-prints-text",
            "the login prints {greeting!r} before SFTP starts, so no file can be uploaded. That"
            " comes from {source}",
            greeting=trial.greeting,
            source=trial.greeting_source,
        )
        advice = "delete the command that prints it, or send its output to standard error"
        yield Message.refusal(place, text, by_hand(Action.OTHER, advice))
    if trial.sftp_fault:
        remedy = by_hand(Action.OTHER, "reload sshd only if `sshd -t` passes")
        text = Coded(
            "upload-without-sftp", "uploads need SFTP, but {reason}", reason=trial.sftp_fault
        )
        yield Message.refusal(place, text, remedy)
