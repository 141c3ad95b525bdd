"""Reporting this machine's record of its backups, as status lines, JSON facts and metrics."""

from __future__ import annotations

import contextlib
import shutil
from pathlib import Path
from typing import TYPE_CHECKING

from etcd_component.agent.backup import directory_store
from etcd_component.agent.backup.record import BackupRecord
from etcd_component.agent.runtime import disks
from etcd_component.shared.backups import backup_names, future
from etcd_component.shared.backups.stores import StoreError
from etcd_component.shared.protocol.backup_settings import BackupSettings
from etcd_component.shared.protocol.facts import BackupFacts
from etcd_component.shared.values.times import how_old

if TYPE_CHECKING:
    from collections.abc import Iterator

    from etcd_component.agent.system.exposition import Exposition
    from etcd_component.shared.machine.paths import Paths


def _read(paths: Paths) -> tuple[BackupSettings, BackupRecord] | None:
    """Return the settings and the record, or None if the settings are missing or unreadable."""
    settings = BackupSettings.find(paths)
    if settings is None:
        return None
    record = BackupRecord.load(paths.backup_record)
    record.targets = {name: record.for_target(name) for name in settings.targets}
    return settings, record


def has_unreadable_settings(paths: Paths) -> bool:
    """Return whether backups are declared, but their settings cannot be read."""
    return paths.backup_settings.exists() and BackupSettings.find(paths) is None


def lines(paths: Paths, now: float) -> Iterator[str]:
    """Yield the status lines of each target. `now` is in seconds since 1970."""
    known = _read(paths)
    if known is None:
        reason = ": their settings cannot be read" if has_unreadable_settings(paths) else ""
        yield f"none are taken here{reason}"
        return
    settings, record = known
    for name, target in record.targets.items():
        newest = f"newest {how_old(now - target.newest)}" if target.newest else "none yet"
        verified = how_old(now - target.verified) if target.verified else "none"
        place = " on this node" if target.failed_node else ""
        error = f"; the last attempt failed{place}: {target.error}" if target.error else ""
        yield f"{name}: {newest}, newest verified {verified}{error}"
        if ahead := _future_backups(paths, settings, record, name):
            yield f"{name}: {future.describe_count(len(ahead))}; see `etcd-node backups`"


def _local_directory(settings: BackupSettings, name: str) -> str:
    """Return the target's directory if it is on a disk of this machine, else ""."""
    directory = settings.directories.get(name, "")
    return "" if not directory or disks.is_remote(Path(directory)) else directory


def _future_backups(
    paths: Paths, settings: BackupSettings, record: BackupRecord, name: str
) -> tuple[str, ...]:
    """Return the names of a target's backups that are dated in the future.

    Only a local directory is listed. For other targets the record is used, since a server may hang.
    """
    if directory := _local_directory(settings, name):
        with contextlib.suppress(StoreError):
            held = directory_store.DirectoryStore(Path(directory)).files()
            return backup_names.listing(paths.cluster, held, settings.stack).ahead
    return tuple(record.for_target(name).ahead)


def facts(paths: Paths) -> tuple[BackupFacts, ...]:
    """Return the facts about each target."""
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
            ahead=_future_backups(paths, settings, record, name),
            failed_node=target.failed_node,
            directory=_local_directory(settings, name),
        )
        for name, target in record.targets.items()
    )


_OF_TARGETS = {
    "taken_timestamp_seconds": "newest",
    "verified_timestamp_seconds": "verified",
    "size_bytes": "size",
    "revision": "revision",
    "count": "count",
}


def add_metrics(exposition: Exposition, paths: Paths) -> None:
    """Add the gauges of backups, if there are any."""
    known = _read(paths)
    if known is None:
        if has_unreadable_settings(paths):
            # Report a failed target, because no alert would fire if the series were missing.
            exposition.head("backup_target_up")
            exposition.sample("backup_target_up", 0, target="unknown")
        return
    settings, record = known
    for metric, field in _OF_TARGETS.items():
        exposition.head(f"backup_{metric}")
        for name, target in record.targets.items():
            exposition.sample(f"backup_{metric}", getattr(target, field), target=name)
    exposition.head("backup_target_up")
    for name, target in record.targets.items():
        exposition.sample("backup_target_up", not target.error, target=name)
    exposition.gauge("backup_interval_seconds", settings.every)
    exposition.gauge("backup_verify_interval_seconds", settings.verify_every)
    exposition.gauge("backup_failures", record.failures)
    exposition.gauge("backup_duration_seconds", record.seconds)
    with contextlib.suppress(OSError):
        exposition.gauge("backup_free_bytes", shutil.disk_usage(paths.snapshots).free)
