"""The test, before an update, of whether its files can be uploaded to each login's home.

Pulumi's command provider uploads by SFTP, and its errors name neither the cause nor a fix, so this
test finds both in advance. If the stack uses OpenSSH instead, a command writes the file into root's
home.
"""

import json
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Final

from etcd_component.debug_log.errors import ignoring, log_ignored
from etcd_component.model import resource_names
from etcd_component.observe.connections import logins
from etcd_component.plan.observations import UploadTrial
from etcd_component.plan.types import ClusterPlan, MemberPlan, StackPlan
from etcd_component.remote_agent import agent_file, calls, sudo_probe
from etcd_component.remote_agent.calls import CallAnswer
from etcd_component.shared.io.parallel import for_each
from etcd_component.ssh import Login, client
from etcd_component.ssh.client import SshClient
from etcd_component.ssh.diagnosis.failures import Kind, kind_of
from etcd_component.ssh.errors import InspectionError
from etcd_component.state.records.machine import MachineRecord

_SECONDS: Final = 15
_DIAL_SECONDS: Final = 2


@dataclass(frozen=True, slots=True)
class Upload:
    """What an update copies to a machine. Sizes are in bytes."""

    login: Login
    private: int
    """The size of `etcd-node` and any snapshot to restore. Both go into a directory of root."""
    archive: int = 0
    """The size of etcd's archive, which goes into the home directory itself."""

    @property
    def size(self) -> int:
        """The total size; 0 if nothing is copied."""
        return self.private + self.archive


def observe(stack: StackPlan) -> dict[str, UploadTrial]:
    """Test the upload on each machine that gets one, and return the results by name.

    A preview skips the machines that no update has claimed for this stack yet, so that it does not
    wait for new machines.
    """
    uploads = {
        name: upload
        for name, record, upload in _list_uploads(stack)
        if upload.size and (record.is_claimed or not stack.run.is_preview)
    }
    return dict(zip(uploads, for_each(try_upload, uploads.values()), strict=True))


def _list_uploads(stack: StackPlan) -> Iterator[tuple[str, MachineRecord, Upload]]:
    for plan in stack.clusters:
        for member in (each for each in plan.present if not each.instance.is_absent):
            yield member.name, plan.previous.instance(member.name), predict(plan, member)
    if node := stack.configuration.nodes.get(resource_names.MONITOR):
        machine = stack.previous.monitor.machine(resource_names.monitor_on(node.address))
        size = len(agent_file.agent()) if _lacks_agent(machine) else 0
        yield resource_names.MONITOR, machine, Upload(node.login, size)


def predict(plan: ClusterPlan, member: MemberPlan) -> Upload:
    """Return what the update copies to the machine of an instance."""
    record, settings, restore = (
        plan.previous.instance(member.name),
        plan.cluster.settings,
        plan.restore,
    )
    is_afresh = member.node.is_reinstalled
    private = len(agent_file.agent()) if is_afresh or _lacks_agent(record) else 0
    if is_afresh and restore and restore.wanted.file and restore.seed == member.name:
        private += _size(restore.wanted.file)
    has_version = record.binary is not None and record.binary.version == settings.version
    needs_archive = settings.install == "upload" and (is_afresh or not has_version)
    archive = settings.archive_file_for(member.instance.arch) if needs_archive else None
    return Upload(member.instance.node.login, private, _size(archive) if archive else 0)


def _lacks_agent(machine: MachineRecord) -> bool:
    return machine.claim is None or machine.claim.agent != agent_file.sha256()


def _size(file: str) -> int:
    with ignoring(OSError):
        return Path(file).stat().st_size
    return 0


def try_upload(upload: Upload) -> UploadTrial:
    """Return why an upload would fail, without copying its files.

    A failed login gives an empty result, because other checks report it.
    """
    try:
        with client.open_temporary(upload.login, dial_seconds=_DIAL_SECONDS) as node:
            return _try_on_node(node, upload)
    except InspectionError:
        log_ignored()
        return UploadTrial()


def _try_on_node(node: SshClient, upload: Upload) -> UploadTrial:
    printed, answer = _inspect_home(node, upload)
    found = _find_faults(node, upload, printed, answer.document)
    return replace(found, sudo=sudo_probe.read(node.login, answer.output))


def _find_faults(
    node: SshClient, upload: Upload, printed: str, seen: Mapping[str, str]
) -> UploadTrial:
    if seen["home"] and node.login.sudo and kind_of(logins.problem(node.login)) is Kind.SUDO:
        return UploadTrial()  # sudo fails, so the write was not tested as root.
    found = UploadTrial(seen["home"], seen["cure"]) if seen["home"] else UploadTrial()
    if node.login.uses_openssh:
        return replace(found, is_roots_home=bool(found.home_fault))
    if not (printed or seen["sftp"]):
        return found
    # Only a real SFTP session is proof: `internal-sftp` needs no shell, and sshd runs no ~/.ssh/rc
    # for SFTP.
    works, printed = client.try_sftp(node, _SECONDS)
    if printed:
        line = printed.strip().partition("\n")[0][:80]
        source = _inspect_home(node, upload, line)[1].document["source"]
        return replace(found, greeting=line, greeting_source=source)
    return found if works else replace(found, sftp_fault=seen["sftp"])


def _inspect_home(node: SshClient, upload: Upload, printed: str = "") -> tuple[str, CallAnswer]:
    """Return what the login's startup files print, and the answer of `first_contact/uploads.py`."""
    return calls.run_uploads_script(node, [upload.private, upload.archive], json.dumps(printed))
