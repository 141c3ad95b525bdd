"""`backup-config`: install the settings and the timer of backups, or remove them."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING

from etcd_component.agent.backup import encryption, location, trial
from etcd_component.agent.backup.settings import BackupSettings
from etcd_component.agent.backup.units import units
from etcd_component.agent.runtime.instance import Instance
from etcd_component.agent.system import files, systemd
from etcd_component.agent.system.output import doing, refuse, say, warn
from etcd_component.agent.system.paths import UNITS, Paths

if TYPE_CHECKING:
    from collections.abc import Iterator

    from etcd_component.agent.runtime.frame import Run
    from etcd_component.agent.runtime.options import RemovableOptions

_KINDS = (".timer", ".service")


def run(run: Run[RemovableOptions]) -> None:
    """Settings come on standard input; --remove takes them and the timer away."""
    paths = Paths(run.options.cluster)
    if run.options.remove:
        uninstall(paths)
        say(f"{paths.cluster}: no more backups are taken here; those that were taken stay")
        return
    instance = Instance.load(paths)
    try:
        settings = BackupSettings.parse(run.stdin)
    except ValueError as error:
        refuse(f"the settings on standard input cannot be used: {error}")
    if settings.recipients:
        encryption.ensure_installed()
    faults = list(_prepare_directories(settings)) or list(_faults(instance, settings))
    if faults:
        refuse(f"{instance.name}: backups were not changed: {'; '.join(faults)}")
    files.atomic_write(paths.backup_settings, run.stdin, 0o600)
    for name, content in units(instance, settings).items():
        files.atomic_write(UNITS / name, content)
    systemd.require("daemon-reload")
    timer = f"{paths.backup_unit}.timer"
    systemd.require("enable", "-q", timer)
    systemd.require("restart", timer)
    say(f"{instance.name}: backups go to {', '.join(settings.targets)}")


def _prepare_directories(settings: BackupSettings) -> Iterator[str]:
    """Create the directories of targets; yields why one cannot be used."""
    for name, arguments in settings.targets.items():
        if arguments["kind"] != "directory":
            continue
        doing(f"looking at the backup target {name}")
        directory = Path(arguments["directory"])
        if problem := location.problem(directory):
            yield f"target {name}: {problem}"
            continue
        try:
            # The sandbox of the unit lets backups be written to what exists.
            directory.mkdir(mode=0o700, parents=True, exist_ok=True)
        except OSError as error:
            yield f"target {name}: {error}"


def _faults(instance: Instance, settings: BackupSettings) -> Iterator[str]:
    """Why targets cannot be used: better said now than by the first backup."""
    for name, result in trial.try_targets(instance, settings).items():
        if result.warning:
            warn(f"{instance.name}: target {name}: {result.warning}")
        if result.error:
            yield f"target {name}: {result.error}"


def uninstall(paths: Paths) -> None:
    """Remove timer and settings. Backups stay."""
    # The timer first, or it would start the service again.
    removed = [systemd.remove_unit(UNITS / f"{paths.backup_unit}{kind}") for kind in _KINDS]
    if any(removed):
        systemd.require("daemon-reload")
    files.remove(paths.backup_settings, paths.backup_record)
