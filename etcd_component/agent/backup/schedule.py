"""`backup-config`: install the settings and the timer of backups, or remove them."""

from __future__ import annotations

import os
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING

from etcd_component.agent.backup import encryption, trial, units
from etcd_component.agent.backup.settings import BackupSettings
from etcd_component.agent.decide import backup_directory
from etcd_component.agent.member import succession
from etcd_component.agent.runtime import claim_file
from etcd_component.agent.runtime.instance import Instance
from etcd_component.agent.system import files, host, systemd, timers
from etcd_component.agent.system import monitor_paths as monitor
from etcd_component.agent.system.output import doing, refuse, refusing, say
from etcd_component.agent.system.paths import UNITS, Paths, clusters

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from etcd_component.agent.runtime.frame import Run
    from etcd_component.agent.runtime.options import RemovableOptions


def run(run: Run[RemovableOptions]) -> None:
    """Settings come on standard input; --remove takes them and the timer away."""
    paths = run.paths
    if run.options.remove and succession.is_pending(paths):
        say(f"{paths.cluster}: backups go on, since the adoption has not finished")
        return
    if run.options.remove:
        uninstall(paths)
        say(f"{paths.cluster}: no more backups are taken here; those that were taken stay")
        return
    instance = Instance.load(paths)
    with refusing(ValueError, "the settings on standard input cannot be used"):
        settings = BackupSettings.parse(run.stdin)
    if settings.recipients:
        encryption.ensure_installed()
    service, timer = f"{paths.backup_unit}.service", f"{paths.backup_unit}.timer"
    texts = {service: units.service(instance, settings), timer: units.timer(instance, settings)}
    is_installed = _only_voters_change(paths, settings) and _runs_with(timer, texts)
    faults = list(_prepare_directories(settings))
    if not (faults or is_installed):
        faults = list(trial.faults(instance, settings))
    if faults:
        refuse(f"{instance.name}: backups were not changed: {'; '.join(faults)}")
    files.atomic_write(paths.backup_settings, run.stdin, 0o600)
    if not is_installed:
        timers.install(UNITS, paths.backup_unit, texts[service], texts[timer])
    say(f"{instance.name}: backups go to {', '.join(settings.targets)}")


def _only_voters_change(paths: Paths, settings: BackupSettings) -> bool:
    """Whether the cluster grows or shrinks, and the targets are those that passed the trial."""
    try:
        before = BackupSettings.parse(files.read_text(paths.backup_settings))
    except ValueError:
        return False
    return before != settings == replace(before, rank=settings.rank, voters=settings.voters)


def _runs_with(timer: str, texts: Mapping[str, str]) -> bool:
    """Whether the timer runs, and systemd has these units."""
    states = {name: systemd.show(name) for name in texts}
    is_loaded = all(
        files.read_text(UNITS / name) == text and not states[name].needs_reload
        for name, text in texts.items()
    )
    return is_loaded and states[timer].is_active and states[timer].enabled


def _prepare_directories(settings: BackupSettings) -> Iterator[str]:
    """Create the directories of targets; yields why one cannot be used."""
    for name, arguments in settings.targets.items():
        if arguments["kind"] != "directory":
            continue
        doing(f"looking at the backup target {name}")
        directory = Path(arguments["directory"])
        if problem := _problem(directory):
            yield f"target {name}: {problem}"
            continue
        try:
            # The sandbox of the unit lets backups be written to what exists.
            files.make_directory(directory, files.PRIVATE)
        except OSError as error:
            yield f"target {name}: {error}"


def _problem(directory: Path) -> str:
    """Why backups would be lost in this directory, and the fix; empty if they are safe."""
    unusable = {os.path.realpath(path): reason for path, reason in _unusable().items()}
    # A link on the way can be hidden or deleted, too.
    links = filter(os.path.islink, host.visited(directory))
    for path in (os.path.realpath(directory), *links):
        if conflict := backup_directory.conflict(path, unusable):
            return f"{directory} leads into {conflict}; {backup_directory.FIX}"
    return ""


def _unusable() -> dict[str, str]:
    """Includes the clusters and the monitor of other stacks."""
    unusable = dict(backup_directory.UNUSABLE)
    for cluster in clusters():
        if claimed := claim_file.read(Paths(cluster)):
            data = claimed.real_data or claimed.data
            unusable.update(backup_directory.of_instance(cluster, claimed.name, data))
    unusable.update(backup_directory.of_data("the monitor", monitor.recorded(monitor.REAL_DATA)))
    return unusable


def uninstall(paths: Paths) -> None:
    """Remove timer and settings. Backups stay."""
    timers.remove(UNITS, paths.backup_unit)
    files.remove(paths.backup_settings, paths.backup_record)
