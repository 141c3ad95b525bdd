"""Finds out before an update whether its files can be uploaded to the homes of the logins.

Pulumi's plugin uploads by SFTP, and its errors name neither the cause nor a fix.
"""

import contextlib
import json
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from etcd_component.advice.text import Text
from etcd_component.inventory import Configuration
from etcd_component.model import Cluster, Instance, resource_names
from etcd_component.plan import restore
from etcd_component.remote_agent import agent_file, command_line
from etcd_component.shared.io.parallel import for_each
from etcd_component.shared.operations.operations import Operation
from etcd_component.ssh import Login, client
from etcd_component.ssh.client import SshClient
from etcd_component.ssh.errors import InspectionError
from etcd_component.state.records.cluster import ClusterRecord
from etcd_component.state.records.machine import MachineRecord
from etcd_component.state.records.stack import StackRecord
from etcd_component.status.facts import document_in

_SECONDS: Final = 15
_DIAL_SECONDS: Final = 2
_OTHER_LOGIN: Final = Text(
    "log in as a user who has sudo, your key and a home on a local disk: set {etcd:sshUser}, or"
    " {ansible_user} on this {host}"
)


@dataclass(frozen=True, slots=True)
class Upload:
    """What an update copies to a machine. Sizes are in bytes."""

    login: Login
    private: int
    """The agent and a snapshot, which go into a directory that root creates."""
    archive: int = 0
    """etcd's archive, which goes into the home itself."""

    @property
    def size(self) -> int:
        """0 if nothing is copied."""
        return self.private + self.archive


def obstacles(
    configuration: Configuration, previous: StackRecord, *, is_preview: bool
) -> list[str]:
    """A message for each reason why an upload would fail. A preview waits for no new machine."""
    uploads = {
        name: upload
        for name, record, upload in _planned(configuration, previous)
        if upload.size and (record.is_claimed or not is_preview)
    }
    return [
        f"{name} ({uploads[name].login.host}): " + fault
        for name, found in zip(uploads, for_each(faults, uploads.values()), strict=True)
        for fault in found
    ]


def _planned(
    configuration: Configuration, previous: StackRecord
) -> Iterator[tuple[str, MachineRecord, Upload]]:
    for cluster in configuration.clusters:
        record = previous.cluster(cluster.name)
        for instance in (each for each in cluster.present if not each.is_absent):
            yield instance.name, record.of(instance.name), planned(record, cluster, instance)
    if node := configuration.nodes.get(resource_names.MONITOR):
        machine = previous.monitor.of(resource_names.monitor_on(node.address))
        size = len(agent_file.agent()) if _lacks_agent(machine) else 0
        yield resource_names.MONITOR, machine, Upload(node.login, size)


def planned(previous: ClusterRecord, cluster: Cluster, instance: Instance) -> Upload:
    """What the next update copies to the machine of an instance."""
    record, settings = previous.of(instance.name), cluster.settings
    wanted = restore.pending(previous, cluster)
    is_afresh = (
        record.claim is None
        or (record.config is None and Operation.DESTROY in previous.under_way)
        or previous.reinstalls(instance)
        or previous.repairs(instance)
        or previous.moves(instance)
        or (wanted is not None and wanted.number != record.claim.counters.restored)
    )
    private = len(agent_file.agent()) if is_afresh or _lacks_agent(record) else 0
    if is_afresh and wanted and wanted.file and restore.seed(previous, cluster) == instance.name:
        private += _size(wanted.file)
    has_version = record.binary is not None and record.binary.version == settings.version
    needs_archive = settings.install == "upload" and (is_afresh or not has_version)
    archive = settings.archive_file_for(instance.arch) if needs_archive else None
    return Upload(instance.node.login, private, _size(archive) if archive else 0)


def _lacks_agent(machine: MachineRecord) -> bool:
    return machine.claim is None or machine.claim.agent != agent_file.sha256()


def _size(file: str) -> int:
    with contextlib.suppress(OSError):
        return Path(file).stat().st_size
    return 0


def faults(upload: Upload) -> list[str]:
    """Why it would fail, each with its fix. None if the login fails, which others report."""
    try:
        with client.prepared(upload.login, dial_seconds=_DIAL_SECONDS) as node:
            return list(_faults(node, upload))
    except InspectionError:
        return []


def _faults(node: SshClient, upload: Upload) -> Iterator[str]:
    printed, seen = _look(node, upload)
    if seen["home"]:
        yield Text(
            "no file can be uploaded, because {home}. Fix: {cure}{other}",
            home=seen["home"],
            cure=seen["cure"] and f"{seen['cure']}; or ",
            other=_OTHER_LOGIN,
        )
    if not (printed or seen["sftp"]):
        return
    # Only a trial is proof: `internal-sftp` needs no shell, and sshd runs no ~/.ssh/rc for SFTP.
    works, printed = client.try_sftp(node, _SECONDS)
    if printed:
        line = printed.strip().partition("\n")[0][:80]
        yield (
            f"the login prints {line!r} before SFTP starts, so no file can be uploaded. That comes"
            f" from {_look(node, upload, line)[1]['source']}. Fix: delete the command that prints"
            " it, or send its output to standard error"
        )
    elif seen["sftp"] and not works:
        yield f"uploads need SFTP, but {seen['sftp']}. Reload sshd only if `sshd -t` passes"


def _look(node: SshClient, upload: Upload, printed: str = "") -> tuple[str, dict[str, str]]:
    """What the login's start files print, and the answer of `first_contact/uploads.py`."""
    sizes = [str(upload.private), str(upload.archive)]
    command, script = command_line.script("uploads", sizes, sudo=node.login.sudo)
    done = client.session(node, command, script + json.dumps(printed).encode(), _SECONDS)
    return done.greeting, document_in(done.stdout, "home")
