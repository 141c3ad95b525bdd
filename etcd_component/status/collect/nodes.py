"""Inspection of nodes over SSH: runs `etcd-node facts` with the system's `ssh`."""

import time
from dataclasses import replace

from etcd_component.model.login import Login
from etcd_component.remote_agent import command_line
from etcd_component.remote_agent.calls import Agent
from etcd_component.shared.protocol.facts import Facts
from etcd_component.ssh import client
from etcd_component.ssh.client import SshClient
from etcd_component.ssh.diagnosis.command_failures import failure_reason
from etcd_component.ssh.errors import InspectionError
from etcd_component.ssh.settings import route
from etcd_component.ssh.sudo import sudoers
from etcd_component.status.collect.facts import decode

SECONDS = 9
"""The timeout of an SSH login."""


def inspect(
    cluster: str, data_dir: str, node: Login | SshClient, *, is_brief: bool = True
) -> Facts | str:
    """Return the facts about an instance, or the reason why the inspection failed.

    The node need not have the instance's configuration: it may be a new or a wiped machine.
    """
    # The data directory is an argument, because a wiped node has no configuration that names it.
    options = ["--data", data_dir, *(["--brief"] if is_brief else [])]
    asked = time.time()
    try:
        facts = decode(Agent(node, cluster).call("facts", *options).document)
    except InspectionError as error:
        return str(error)
    clock = replace(facts.readings.clock, asked=asked, answered=time.time())
    return replace(facts, readings=replace(facts.readings, clock=clock)) if clock.read else facts


def login_failure(login: Login, seconds: float = SECONDS) -> str:
    """Return why a login or its sudo fails; empty if both work. Raises InspectionError."""
    command = command_line.with_sudo("sh -s", sudo=login.sudo)
    status, stdout, stderr = client.run_once(login, command, b"echo etcd-uid: $(id -u)\n", seconds)
    if status == client.UNREACHABLE:
        return failure_reason(login, status, stderr)
    if status:
        return sudoers.refusal(route.effective_login(login), stderr) or ""
    uid = command_line.labelled_value(stdout, "etcd-uid")
    return (
        sudoers.not_root_failure(route.effective_login(login))
        if uid.isdecimal() and int(uid)
        else ""
    )
