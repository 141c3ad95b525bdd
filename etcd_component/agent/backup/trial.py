"""Trying backup targets in the sandbox of the backup service: write, read back, delete.

`find_faults` starts a copy of the service, which runs the command `backup-trial`. Request and
results are files in a directory below /run that only root can enter.
"""

from __future__ import annotations

import contextlib
import json
import re
import secrets
import time
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Any

from etcd_component.agent.backup.targets import open_store
from etcd_component.agent.system import mounts, systemd
from etcd_component.shared.backups.backup_names import TESTED, BackupName
from etcd_component.shared.backups.stores import Locked, StoreError, is_pruned
from etcd_component.shared.backups.storing import Target, explain_denied_deletion
from etcd_component.shared.io import files
from etcd_component.shared.io.output import doing, refuse, warn
from etcd_component.shared.machine.node_services import BACKUP
from etcd_component.shared.machine.paths import PROGRAM

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping

    from etcd_component.agent.runtime.frame import Run
    from etcd_component.agent.runtime.instance import Instance
    from etcd_component.shared.protocol.backup_settings import BackupSettings

RUNTIME_UNITS = Path("/run/systemd/system")
_CONTENT = b'{"note": "etcd-node wrote this file to try the target. It may be deleted."}\n'
_NOT_IN_TRIAL = re.compile(
    r"^\s*(Exec(Condition|Start|StartPost)|On(Failure|Success)|Condition\w+)\s*=(.*\\\n)*.*",
    re.MULTILINE,
)
"""The unit settings that the trial's copy omits, because they skip, take or announce a backup."""


@dataclass(frozen=True)
class TrialResult:
    """How the trial of one target went."""

    error: str = ""
    warning: str = ""


def find_faults(instance: Instance, settings: BackupSettings, service: str) -> Iterator[str]:
    """Try the targets and yield why any cannot be used, before a backup depends on them.

    `service` is the text of the backup service. Directories must exist. Raises Refusal, OSError.
    """
    doing(f"trying the backup targets ({', '.join(settings.targets)})")
    work = instance.paths.backup_trial
    test_file = _file_name(instance.cluster, settings.stack)
    with files.scratch_directory(work), contextlib.ExitStack() as cleanup:
        # The sandbox may replace a directory with a private one, where writes succeed but are lost.
        # So create a test file from outside the sandbox: if the trial does not see the file, it has
        # a private directory.
        for name, directory in settings.directories.items():
            if missing := mounts.find_missing(Path(directory)):
                yield f"target {name}: {missing}"
                return
            file = Path(directory, test_file)
            try:
                file.touch(0o600)
            except OSError as error:
                yield f"target {name}: {file.parent} is not writable: {error.strerror}"
                return
            cleanup.callback(files.remove, file)
        request = {"stack": settings.stack, "witness": test_file, "targets": settings.targets}
        files.atomic_write(work / "request", json.dumps(request), 0o600)
        _run_service(instance, service)
        results = json.loads((work / "results").read_text(encoding="utf-8"))
    for name, fields in results.items():
        result = TrialResult(**fields)
        if result.warning:
            warn(f"{instance.name}: target {name}: {result.warning}")
        if result.error:
            yield f"target {name}: {result.error}"


def _run_service(instance: Instance, text: str) -> None:
    paths = instance.paths
    service, trial = f"{BACKUP.unit(paths)}.service", f"{BACKUP.unit(paths)}_trial.service"
    drop_ins = [files.read_text(Path(path)) for path in systemd.show(service).drop_ins]
    # Create the cluster's snapshot directory. systemd creates its parent for the trial, and
    # `uninstall` removes that parent only if it finds this directory.
    files.make_directory(paths.snapshots, files.PRIVATE)
    files.atomic_write(RUNTIME_UNITS / trial, _render_unit(paths.cluster, [text, *drop_ins]), 0o600)
    try:
        systemd.load_new(RUNTIME_UNITS / trial)
        if not systemd.systemctl("restart", trial):
            refuse(
                f"{instance.name}: backups were not changed: a trial run of {service} failed. Check"
                f" the drop-ins in `systemctl cat {service}`, and run `pulumi up` again",
                systemd.journal_tail(trial),
            )
    finally:
        systemd.systemctl("stop", trial)
        files.remove(RUNTIME_UNITS / trial)


def _render_unit(cluster: str, texts: Iterable[str]) -> str:
    """Return the trial's unit, with the sandbox of `texts`: the backup unit and its drop-ins."""
    sandbox = _NOT_IN_TRIAL.sub("", "\n".join(texts))
    return f"""\
{sandbox}
[Unit]
Description=Try the backup targets of cluster {cluster}

[Service]
ExecStart={PROGRAM} backup-trial --cluster {cluster}
"""


def run(run: Run) -> None:
    """Try each target inside the sandbox, and write the results (command `backup-trial`)."""
    cluster = run.options.cluster
    work = run.paths.backup_trial
    request = json.loads((work / "request").read_text(encoding="utf-8"))
    results = {
        name: asdict(_try(target, cluster, request["stack"], request["witness"], work))
        for name, target in request["targets"].items()
    }
    (work / "results").write_text(json.dumps(results), encoding="utf-8")


def _try(
    target: Mapping[str, Any], cluster: str, stack: str, test_file: str, work: Path
) -> TrialResult:
    name = _file_name(cluster, stack)
    original, copy = work / "original", work / name
    original.write_bytes(_CONTENT)
    try:
        store = open_store(target)
        if test_file not in store.files() and target["kind"] == "directory":
            return TrialResult(
                f"the sandbox of the backup service hides {store.where}; use another directory, or"
                " remove the drop-in that hides it"
            )
        store.put(name, original)
    except StoreError as error:
        return TrialResult(str(error))
    problem = ""
    try:
        store.get(name, copy)
        if copy.read_bytes() != _CONTENT:
            problem = f"{store.where} returns other content than was stored; use another target"
    except StoreError as error:
        problem = str(error)
    try:
        with contextlib.suppress(Locked):
            store.remove(name)
    except StoreError as error:
        if not is_pruned(target):
            return TrialResult(problem)
        if target["kind"] != "s3":
            return TrialResult(problem or explain_denied_deletion(error))
        return TrialResult(problem, explain_denied_deletion(error))
    return TrialResult(
        problem, Target("", cluster, store, stack).clean_up() if is_pruned(target) else ""
    )


def _file_name(cluster: str, stack: str) -> str:
    """Return a name for a test file that looks like a leftover of an incomplete backup.

    If the file is locked or left behind, a later backup then prunes it.
    """
    return f"{BackupName(int(time.time()), secrets.randbits(62), cluster, stack)}{TESTED}"
