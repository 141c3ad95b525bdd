"""Node metrics: certificate expiry, drift, disk, clock."""

from __future__ import annotations

import contextlib
import shutil
import sys
import time
from pathlib import Path
from typing import TYPE_CHECKING
from urllib.parse import urlsplit

from etcd_component.agent.backup import report
from etcd_component.agent.defrag import report as defrag_report
from etcd_component.agent.etcd import peers
from etcd_component.agent.etcd.client import SHORT, EtcdClient
from etcd_component.agent.member.installation import config_file, drift, software
from etcd_component.agent.member.process import start
from etcd_component.agent.runtime import disks, node_state
from etcd_component.agent.runtime.instance import Instance
from etcd_component.agent.system import clock, systemd
from etcd_component.agent.system.exposition import Exposition, labels
from etcd_component.shared.io import files
from etcd_component.shared.machine.node_services import EXPORTER
from etcd_component.shared.machine.paths import Paths
from etcd_component.shared.pki import certificates

if TYPE_CHECKING:
    from etcd_component.agent.runtime.frame import Run
    from etcd_component.agent.runtime.options import MetricsOptions


def run(run: Run[MetricsOptions]) -> None:
    """Print the metrics, or save them for `serve-metrics` and for node_exporter."""
    instance = Instance.load(run.paths)
    text = collect(instance)
    if run.options.save:
        _save(instance.paths, text, run.options.textfile)
    else:
        sys.stdout.write(text)


def _save(paths: Paths, text: str, directory: str) -> None:
    paths.metrics.parent.mkdir(parents=True, exist_ok=True)
    files.atomic_write(paths.metrics, text)
    if directory:
        files.atomic_write_among_others(Path(directory) / f"etcd-{paths.cluster}.prom", text)
    # systemd stops the socket after too many connections, each of which starts a process. The
    # socket is restarted only here, on the timer, which limits the load of a continuing flood.
    socket = f"{EXPORTER.unit(paths)}.socket"
    if systemd.show(socket).active == "failed":
        systemd.systemctl("start", socket)


def collect(instance: Instance) -> str:
    """Return all node metrics, in the text format of Prometheus."""
    paths, unit = instance.paths, systemd.show(instance.paths.unit)
    state = node_state.read(paths)
    # The metrics are collected every 30 seconds, so use a short timeout.
    client = EtcdClient(paths.pki, SHORT)
    address = urlsplit(instance.client_url).hostname or ""
    exposition = Exposition(labels(cls=paths.cluster, ins=instance.name, ip=address))
    exposition.gauge("info", 1, version=software.linked_version(paths) or "none")
    exposition.gauge("membership", 1, state=peers.stage_in_cluster(instance, state, client, unit))
    exposition.gauge("unit_active", unit.is_active)
    exposition.gauge("unit_restarts", unit.restarts)
    exposition.gauge("restart_pending", unit.is_active and not start.is_up_to_date(paths, state))
    exposition.gauge(
        "files_changed_by_hand",
        not config_file.is_composed(paths, state) or bool(drift.changed_files(paths)),
    )
    members = client.members_or_none(instance.peer_url)
    if members is not None:
        exposition.gauge("members", len(members))
    _add_certificates(exposition, paths)
    with contextlib.suppress(OSError):
        disk = shutil.disk_usage(instance.data)
        exposition.gauge("data_size_bytes", disk.total)
        exposition.gauge("data_free_bytes", disk.free)
    report.add_metrics(exposition, paths)
    _add_backup_room(exposition, instance)
    defrag_report.add_metrics(exposition, paths)
    synchronized = clock.is_synchronized()
    if synchronized is not None:
        exposition.gauge("clock_synchronized", synchronized)
    # This must be the last line: `serve-metrics` takes the labels from it.
    exposition.gauge("written_timestamp_seconds", int(time.time()))
    return exposition.text


def _add_backup_room(exposition: Exposition, instance: Instance) -> None:
    local = [(disk, disk.backups) for disk in disks.observe_all(instance) if disk.backups]
    if not local:
        return
    exposition.head("backup_room_bytes")
    for disk, _ in local:
        exposition.sample("backup_room_bytes", disk.backup_room, mount=disk.mount)
    exposition.head("backup_planned_bytes")
    for disk, backups in local:
        exposition.sample("backup_planned_bytes", backups.planned, mount=disk.mount)


def _add_certificates(exposition: Exposition, paths: Paths) -> None:
    name = "certificate_not_after_timestamp_seconds"
    exposition.head(name)
    for _, end in certificates.read_expiry_dates(paths.pki / "server.crt"):
        exposition.sample(name, end, certificate="server")
    for number, end in certificates.read_expiry_dates(paths.pki / "ca.crt"):
        exposition.sample(name, end, certificate="ca", number=str(number))
