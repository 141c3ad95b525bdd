"""The last backups as this machine remembers them: for status, facts and metrics."""

from __future__ import annotations

import contextlib
import shutil
from typing import TYPE_CHECKING

from etcd_component.agent.backup.record import Record
from etcd_component.shared.protocol.backup_settings import BackupSettings
from etcd_component.shared.protocol.facts import BackupFacts
from etcd_component.shared.values.times import described_age

if TYPE_CHECKING:
    from collections.abc import Iterator

    from etcd_component.agent.system.exposition import Exposition
    from etcd_component.shared.machine.paths import Paths


def _read(paths: Paths) -> tuple[BackupSettings, Record] | None:
    """None without backups, or if their settings cannot be read: a backup says so."""
    settings = BackupSettings.find(paths)
    if settings is None:
        return None
    record = Record.load(paths.backup_record)
    record.targets = {name: record.of(name) for name in settings.targets}
    return settings, record


def has_unreadable_settings(paths: Paths) -> bool:
    """Whether backups are declared, but this machine cannot take any."""
    return paths.backup_settings.exists() and BackupSettings.find(paths) is None


def lines(paths: Paths, now: float) -> Iterator[str]:
    """A line for each target; `now` in seconds since 1970."""
    known = _read(paths)
    if known is None:
        yield "none are taken here"
        return
    _, record = known
    for name, target in record.targets.items():
        newest = f"newest {described_age(now - target.newest)} old" if target.newest else "none yet"
        verified = f"{described_age(now - target.verified)} old" if target.verified else "none"
        error = f"; the last attempt failed: {target.error}" if target.error else ""
        yield f"{name}: {newest}, newest verified {verified}{error}"


def facts(paths: Paths) -> tuple[BackupFacts, ...]:
    """The facts about each target."""
    known = _read(paths)
    if known is None:
        return ()
    settings, record = known
    since = int(paths.backup_settings.stat().st_mtime)
    return tuple(
        BackupFacts(
            target=name,
            every=settings.every,
            verify_every=settings.verify_every,
            since=since,
            taken=target.newest,
            verified=target.verified,
            error=target.error,
            failed=target.failed,
            failures=record.failures if target.error else 0,
        )
        for name, target in record.targets.items()
    )


_OF_TARGETS = {
    "taken_timestamp_seconds": ("newest", "When the newest backup was taken; 0: never."),
    "verified_timestamp_seconds": (
        "verified",
        "When the newest backup was taken that was restored successfully; 0: never.",
    ),
    "size_bytes": ("size", "Size of the newest backup."),
    "revision": ("revision", "Revision of the newest backup."),
    "count": ("count", "How many backups the target holds."),
}


def add_metrics(exposition: Exposition, paths: Paths) -> None:
    """Add the gauges of backups, if there are any."""
    known = _read(paths)
    if known is None:
        return
    settings, record = known
    for metric, (field, about) in _OF_TARGETS.items():
        exposition.head(f"backup_{metric}", about)
        for name, target in record.targets.items():
            exposition.sample(f"backup_{metric}", getattr(target, field), target=name)
    exposition.head("backup_target_up", "Whether the last attempt to use the target succeeded.")
    for name, target in record.targets.items():
        exposition.sample("backup_target_up", not target.error, target=name)
    exposition.gauge("backup_interval_seconds", "Time between two backups.", settings.every)
    about = "Time between two restores; 0: none."
    exposition.gauge("backup_verify_interval_seconds", about, settings.verify_every)
    exposition.gauge("backup_failures", "How many runs in a row have failed.", record.failures)
    about = "How long the last backup of this member took."
    exposition.gauge("backup_duration_seconds", about, record.seconds)
    with contextlib.suppress(OSError):
        about = "Free space of the file system where backups are prepared."
        exposition.gauge("backup_free_bytes", about, shutil.disk_usage(paths.snapshots).free)
