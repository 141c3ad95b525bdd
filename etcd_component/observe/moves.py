"""Whether the machine at a new address is the one that holds a member's data, or the monitor."""

import re
import shlex
from pathlib import Path

from etcd_component.advice.remedy import Action, Edit, Remedy, by_hand
from etcd_component.advice.text import Text
from etcd_component.model import Instance, Monitor
from etcd_component.model.errors import ConfigurationError
from etcd_component.plan import moves
from etcd_component.remote_agent.command_line import with_sudo
from etcd_component.shared.machine import monitor_paths
from etcd_component.shared.machine.owner_file import OWNER_FILE, names_instance
from etcd_component.ssh import probe
from etcd_component.ssh.errors import InspectionError
from etcd_component.ssh.probe import Answer
from etcd_component.state.records.cluster import ClusterRecord
from etcd_component.state.records.stack import StackRecord


def script(instance: Instance) -> str:
    """Prints the owner file of the member's data, if the directory has a WAL."""
    data = shlex.quote(instance.data_dir)
    return (
        f"if [ -d {data}/member/wal ]; then"
        f" grep -sE '^(cluster|name|owner|left)=' {data}/{OWNER_FILE} || :; fi\n"
    )


def refusal(
    previous: ClusterRecord, instance: Instance, answer: Answer
) -> ConfigurationError | None:
    """Why the member cannot move, from the answer to `script`; None if it can. Pure."""
    record = dict(re.findall(r"^(\w+)=(.*)$", answer.output, re.MULTILINE))
    owner = previous.owner
    other = record.get("name", "")
    if answer.mismatch:
        reason = answer.problem
        fix = by_hand(
            Action.LOOK,
            Text(
                "check address and {etcd_seq}; if they are right, put that machine's key into"
                " known_hosts"
            ),
        )
    elif answer.problem:
        reason = Text("no SSH login ({problem})", problem=answer.problem)
        fix = by_hand(Action.LOOK, Text("check the address, and {ansible_host} if it is set"))
        if answer.remedy:
            fix += "; if that is right, " + answer.remedy
    elif names_instance(record, instance.cluster, instance.name, owner):
        return None
    elif record.get("owner") == owner and other in previous.instances.keys() - {instance.name}:
        reason = f"this machine is {other}, and the number of a member cannot change"
        fix = Remedy(
            "give this address {seq}",
            seq=Edit("etcd_seq", previous.instances[other].seq, instance.name),
        )
    else:
        reason = f"its data is not in {instance.data_dir} there"
        fix = by_hand(Action.LOOK, "check the address, and mount its data disk")
    return moves.refusal(previous, instance, reason, fix)


def former_address(previous: StackRecord, monitor: Monitor, directory: Path) -> str:
    """The recorded address of the monitor, if it is installed on the machine at its new one."""
    former, login = previous.monitor.displaced_by(monitor), monitor.node.login
    if not former:
        return ""
    command = with_sudo("sh -s", sudo=login.sudo)
    try:
        answer = probe.attempt(login, command, f"cat {monitor_paths.OWNER}\n", directory)
    except InspectionError:
        return ""
    owner = previous.monitor.owner
    return former if owner in answer.output.split() else ""
