"""`backup-config`: install the settings and the timer of backups, or remove them."""

from __future__ import annotations

import os
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING

from etcd_component.agent.backup import encryption, left_behind, plain_shares, trial
from etcd_component.agent.backup.targets import open_store
from etcd_component.agent.runtime import claim_file
from etcd_component.agent.runtime.instance import Instance
from etcd_component.agent.system import host, mounts, timers, units
from etcd_component.shared.backups import backup_directory
from etcd_component.shared.backups.stores import is_pruned
from etcd_component.shared.backups.storing import Target
from etcd_component.shared.io import files
from etcd_component.shared.io.output import doing, refuse, refusing, say
from etcd_component.shared.machine import monitor_paths as monitor
from etcd_component.shared.machine.node_services import BACKUP
from etcd_component.shared.machine.paths import PROGRAM, Paths, clusters
from etcd_component.shared.protocol.backup_settings import BackupSettings

if TYPE_CHECKING:
    from collections.abc import Iterator

    from etcd_component.agent.runtime.frame import Run
    from etcd_component.agent.runtime.options import RemovableOptions


def install(run: Run[RemovableOptions]) -> None:
    """Install the timer, with the settings from standard input. Raises Refusal."""
    paths, instance = run.paths, Instance.load(run.paths)
    with refusing(ValueError, "the settings on standard input cannot be used"):
        settings = BackupSettings.parse(run.stdin)
    plain_shares.require_local(paths, settings)
    if settings.recipients:
        encryption.ensure_installed()
    service, question = _render_service(instance, settings), f"{instance.name} should take a backup"
    texts = timers.render_units(BACKUP.unit(paths), service, settings.tick, question)
    is_running = _needs_no_trial(paths, settings) and timers.is_running_with(texts)
    faults = list(_prepare_directories(settings))
    if not faults:
        _apply_retention(instance, settings)
    if not (faults or is_running):
        faults = list(trial.find_faults(instance, settings, service))
    if faults:
        refuse(f"{instance.name}: backups were not changed: {'; '.join(faults)}")
    left_behind.record_targets(paths, settings)
    files.atomic_write(paths.backup_settings, run.stdin, 0o600)
    if not is_running:
        units.install(texts)
    say(f"{instance.name}: backups go to {', '.join(settings.targets)}")


def _render_service(instance: Instance, settings: BackupSettings) -> str:
    """Return the text of the backup service's unit."""
    unit, directories = BACKUP.unit(instance.paths), settings.directories.values()
    # The `-` lets the service start without a directory, so the other targets still get backups.
    writable = " ".join(f"-{directory}" for directory in sorted(directories))
    return f"""\
# Written by etcd-node. Changes will be overwritten: use `systemctl edit {unit}.service`.
[Unit]
Description=Back up cluster {instance.cluster} from {instance.name}, if a backup is due
Wants=network-online.target
After=network-online.target remote-fs.target {instance.paths.unit}
CollectMode=inactive-or-failed

[Service]
Type=oneshot
ExecStart={PROGRAM} backup --scheduled --cluster {instance.cluster}
IOSchedulingClass=idle

{timers.DIRECTORIES}ReadWritePaths={writable}
# It starts etcd as the user etcd, to verify a backup.
CapabilityBoundingSet=CAP_CHOWN CAP_DAC_OVERRIDE CAP_DAC_READ_SEARCH CAP_KILL CAP_SETGID CAP_SETUID
{timers.SANDBOX}"""


def _needs_no_trial(paths: Paths, settings: BackupSettings) -> bool:
    """Return whether the settings change, but only in the voters or the retention.

    The targets have then passed their test write (`trial`) already. If the test were repeated, a
    target that is still full after pruning would block the change of the retention.
    """
    before = BackupSettings.find(paths)
    if before is None:
        return False
    return (
        before
        != settings
        == replace(before, rank=settings.rank, voters=settings.voters, keep=settings.keep)
    )


def _apply_retention(instance: Instance, settings: BackupSettings) -> None:
    """Prune the targets if the retention has changed, so that a full one can pass its test."""
    before = BackupSettings.find(instance.paths)
    if before is None or before.keep == settings.keep or before.stack != settings.stack:
        return
    # Prune nothing if a target is new. It may still fail its test, and a refused update must not
    # have deleted any backup.
    if any(arguments not in before.targets.values() for arguments in settings.targets.values()):
        return
    for name, arguments in settings.targets.items():
        if is_pruned(arguments):
            store = open_store(arguments)
            Target(name, instance.cluster, store, settings.stack).prune_first(settings.keep)


def _prepare_directories(settings: BackupSettings) -> Iterator[str]:
    """Create the directories of targets, and yield the reason for each that cannot be used."""
    for name, directory in settings.directories.items():
        doing(f"looking at the backup target {name}")
        if problem := _directory_problem(Path(directory)):
            yield f"target {name}: {problem}"
            continue
        if mounts.find_missing(Path(directory)):
            continue  # The trial of the target reports it, and so does each backup.
        try:
            # Create the directory now: the backup service's sandbox only allows writes to
            # directories that already exist.
            files.make_directory(Path(directory), files.PRIVATE)
        except OSError as error:
            yield f"target {name}: {error}"


def _directory_problem(directory: Path) -> str:
    """Return why backups would be lost in this directory, with the fix; "" if they are safe."""
    unusable = {os.path.realpath(path): reason for path, reason in _unusable_directories().items()}
    real, *bound = host.names_of(directory)
    # Bind mounts give a directory several paths. Deleting the files below any of them loses the
    # backups, so check all paths. But skip a further path that the service's sandbox hides, because
    # the service can still use the configured one.
    sandboxed = backup_directory.UNUSABLE
    names = [real, *(name for name in bound if not backup_directory.conflict(name, sandboxed))]
    # Check the symbolic links on the path too, since they may be hidden or deleted as well.
    links = filter(os.path.islink, host.visited_paths(directory))
    for path in (*names, *links):
        if conflict := backup_directory.conflict(path, unusable):
            return f"{directory} leads into {conflict}; {backup_directory.FIX}"
    return ""


def _unusable_directories() -> dict[str, str]:
    """Return the directories that must not hold backups, each with its description.

    The directories of other stacks' clusters and of their monitor are included.
    """
    unusable = dict(backup_directory.UNUSABLE)
    for cluster in clusters():
        if claimed := claim_file.read(Paths(cluster)):
            data = claimed.real_data or claimed.data
            unusable.update(backup_directory.instance_directories(cluster, claimed.name, data))
    unusable.update(
        backup_directory.data_directories("the monitor", monitor.read_value(monitor.REAL_DATA))
    )
    return unusable


def is_installed(paths: Paths) -> bool:
    """Return whether the settings or our timer are here."""
    return paths.backup_settings.exists() or units.has_ours([f"{BACKUP.unit(paths)}.timer"])


def uninstall(paths: Paths) -> None:
    """Remove timer and settings. Backups stay."""
    units.remove(BACKUP.unit_names(paths))
    left_behind.record_targets(paths)
    files.remove(paths.backup_settings, paths.backup_record)
