"""The commands of `etcd-monitor`."""

from __future__ import annotations

import functools

from etcd_component.agent.monitor import data_disk, options
from etcd_component.agent.runtime import formats
from etcd_component.agent.runtime.frame import Program, Subcommand
from etcd_component.agent.runtime.options import Options
from etcd_component.agent.system import systemd
from etcd_component.shared.machine.monitor_paths import RUN, STORE

_command = functools.partial(Subcommand, limit=180, locks=("monitor",))

COMMANDS = {
    "targets": Subcommand(
        "monitor.targets",
        "every target, and whether it is scraped",
        Options,
        for_people=True,
        limit=0,
        claimed=False,
    ),
    "preflight": _command(
        "monitor.preflight",
        "check whether this machine can be the monitor; changes nothing",
        options.PlaceOptions,
        for_people=True,
        locks=(),
        claimed=False,
    ),
    "uninstall": _command(
        "monitor.uninstall",
        "uninstall everything that etcd-monitor installed here, except the package",
        options.RemovalOptions,
        for_people=True,
        removes=True,
    ),
    "claim": _command(
        "monitor.claim",
        "preflight, and if it succeeds, install this program and claim the machine",
        options.MonitorClaimOptions,
        claimed=False,
    ),
    "software": Subcommand(
        "monitor.package",
        "install VictoriaMetrics and vmalert from the package",
        Options,
        limit=900,
        locks=("software",),
    ),
    "files": _command(
        "monitor.content",
        "replace the files of one kind (stdin): config, dashboards or secrets",
        options.FilesOptions,
    ),
    "serve": _command(
        "monitor.serve",
        "start or reload what runs with outdated files, and report targets that fail",
        options.ServeOptions,
    ),
}

MONITOR = Program(
    "etcd-monitor",
    RUN,
    "Monitors etcd clusters with VictoriaMetrics and vmalert. Every command may\nbe run again after"
    " an interruption.",
    COMMANDS,
    "monitor.claim:authorize",
    lambda _: systemd.journal_tail(STORE),
    "\nConfirm `uninstall` with --yes. Without it, it only shows what would be removed.",
    formats.require_known_on_monitor,
    require_disks=data_disk.require,
)
