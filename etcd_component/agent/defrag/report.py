"""Reporting this machine's last defragmentation, as status lines, JSON facts and metrics."""

from __future__ import annotations

import time
from typing import TYPE_CHECKING

from etcd_component.agent.defrag.record import DefragRecord
from etcd_component.agent.system import systemd
from etcd_component.shared.io import files
from etcd_component.shared.machine.node_services import DEFRAG
from etcd_component.shared.machine.paths import UNITS
from etcd_component.shared.protocol.facts import DefragFacts
from etcd_component.shared.space.defrag import rule_in
from etcd_component.shared.values.sizes import format_size
from etcd_component.shared.values.times import how_old, is_ahead

if TYPE_CHECKING:
    from collections.abc import Iterator

    from etcd_component.agent.system.exposition import Exposition
    from etcd_component.shared.machine.paths import Paths


def lines(paths: Paths, now: float) -> Iterator[str]:
    """Yield a status line if the node has the timer. `now` is in seconds since 1970."""
    if paths.defrag_settings.exists():
        record = DefragRecord.load(paths)
        age, reclaimed = how_old(now - record.finished, "ago"), format_size(record.reclaimed)
        last = f"{age}, {reclaimed} reclaimed" if record.finished else "none yet"
        yield f"{last}; {record.error}" if record.error else last


def facts(paths: Paths) -> tuple[DefragFacts, ...]:
    """Return the facts about the timer; an empty tuple if the node has no settings for it."""
    if not paths.defrag_settings.exists():
        return ()
    record, timer = DefragRecord.load(paths), systemd.show(f"{DEFRAG.unit(paths)}.timer")
    has_service = files.has_content(UNITS / f"{DEFRAG.unit(paths)}.service")
    timer_facts = DefragFacts(
        rule=rule_in(files.read_text(paths.defrag_settings)),
        is_scheduled=timer.is_active and timer.enabled and has_service,
        finished=record.finished,
        reclaimed=record.reclaimed,
        failures=record.failures,
        error=record.error,
    )
    return (timer_facts,)


def add_metrics(exposition: Exposition, paths: Paths) -> None:
    """Add the gauges of the timer, if the node has it."""
    installed = int(files.mtime_of(paths.defrag_settings))
    if not installed:
        return
    record = DefragRecord.load(paths)
    # Report the time of new settings as the last check, so that the timer does not seem overdue
    # before its first run. Ignore that time if a wrong clock has put it in the future.
    checked = record.checked if is_ahead(installed, time.time()) else max(record.checked, installed)
    exposition.gauge("defrag_finished_timestamp_seconds", record.finished)
    exposition.gauge("defrag_reclaimed_bytes", record.reclaimed)
    exposition.gauge("defrag_duration_seconds", record.seconds)
    exposition.gauge("defrag_checked_timestamp_seconds", checked)
    exposition.gauge("defrag_failures", record.failures)
