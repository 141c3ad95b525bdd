"""Checks that the machine at a changed address is the same one, and not a replacement.

It is the same if it holds the member's data, or the stack's monitoring installation.
"""

import shlex
from pathlib import Path

from etcd_component.debug_log.errors import log_ignored
from etcd_component.model import Instance, Monitor
from etcd_component.plan.observations import NO_DATA
from etcd_component.remote_agent.command_line import with_sudo
from etcd_component.shared.machine import monitor_paths
from etcd_component.shared.machine.owner_file import OWNER_FILE
from etcd_component.ssh.connections import probe
from etcd_component.ssh.errors import InspectionError
from etcd_component.state.records.stack import StackRecord


def script(instance: Instance) -> str:
    """Return a shell script that prints which cluster, member and stack own the data directory.

    Without a WAL, the directory cannot run a member, and the script prints `NO_DATA`.
    """
    data = shlex.quote(instance.data_dir)
    return (
        f"if [ -d {data}/member/wal ]; then"
        f" grep -sE '^(cluster|name|owner|left)=' {data}/{OWNER_FILE} || :;"
        f" else echo {NO_DATA}; fi\n"
    )


def former_address(previous: StackRecord, monitor: Monitor, directory: Path) -> str:
    """Return the monitor's recorded address if the machine at its new address has the monitor."""
    former, login = previous.monitor.address_displaced_by(monitor), monitor.node.login
    if not former:
        return ""
    command = with_sudo("sh -s", sudo=login.sudo)
    try:
        answer = probe.attempt(login, command, f"cat {monitor_paths.OWNER}\n", directory)
    except InspectionError:
        log_ignored()
        return ""
    owner = previous.monitor.owner
    return former if owner in answer.output.split() else ""
