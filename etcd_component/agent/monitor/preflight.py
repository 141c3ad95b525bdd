"""Command `preflight`: check whether this machine can be the monitor."""

from __future__ import annotations

import os
from pathlib import Path
from typing import TYPE_CHECKING

from etcd_component.advice.codes import Coded
from etcd_component.advice.remedy import Action, Edit, EditKind, Remedy, by_hand
from etcd_component.advice.text import Text
from etcd_component.agent.member.data import data_directory
from etcd_component.agent.member.units import unit_names
from etcd_component.agent.monitor import package
from etcd_component.agent.preflight.machine import system
from etcd_component.agent.runtime import claim_file
from etcd_component.agent.system import host, mounts, process
from etcd_component.shared.io import write_errors
from etcd_component.shared.io.output import refuse, say
from etcd_component.shared.machine.finding import MachineFinding, format_list
from etcd_component.shared.machine.monitor_paths import ALERTS, DATA, MARK, OWNER, STORE, read_value
from etcd_component.shared.machine.paths import Paths, clusters

if TYPE_CHECKING:
    from collections.abc import Iterator

    from etcd_component.agent.monitor.options import PlaceOptions
    from etcd_component.agent.runtime.frame import Run

_OLDEST = "1.112"
"""The oldest tested version. Debian 12's version lacks custom dashboards and password files."""
_USE_DEBIAN = "use a machine with Debian 13 or newer as the monitor"
_OR_FILES = "others can use the files of `etcd-cluster monitoring ./monitoring` with their own"
_ANYWHERE = {"::1", "0.0.0.0", "::"}  # noqa: S104 - what is asked for, not what is done
_PACKAGES = ("apt-get", "dpkg-query")
_FREE_MIB = 1024


def run(run: Run[PlaceOptions]) -> None:
    """Run the checks; nothing is changed. Raises Refusal with all findings."""
    options = run.options
    if missing := mounts.find_missing(Path(options.data)):
        _require_none([MachineFinding(missing.problem, missing.fix())])
    real = Path(os.path.realpath(options.data))
    ours = bool(options.owner) and read_value(OWNER) == options.owner
    findings = [
        *_program_findings(),
        *_owner_findings(options),
        *_address_findings(options),
        *_port_findings(options.port, STORE, ours=ours),
        *_port_findings(options.alerts_port, ALERTS, ours=ours),
        *_data_findings(options, real, ours=ours),
        *_unit_findings(),
        *_disk_findings(options, real, ours=ours),
    ]
    _require_none(findings)
    version = package.available_version()
    _require_none([*_version_findings(version)])
    free = host.free_mib(host.existing_parent(real))
    say(f"preflight passed (VictoriaMetrics {version}, {free} MiB free)")


def _require_none(findings: list[MachineFinding]) -> None:
    if findings:
        refuse(
            Text(
                "preflight failed for the monitor; no changes were made:{listed}",
                listed=format_list(findings),
            )
        )


def _version_findings(version: str) -> Iterator[MachineFinding]:
    if not version:
        yield MachineFinding(
            "the package sources of this machine have no victoria-metrics",
            by_hand(
                Action.OTHER,
                f"{_USE_DEBIAN}, or give this one a source that has {_OLDEST} or newer",
            ),
        )
    elif not process.run("dpkg", "--compare-versions", version, "ge", _OLDEST).ok:
        yield MachineFinding(
            f"this machine has VictoriaMetrics {version}, which is older than {_OLDEST}: it takes"
            " passwords in command lines only, and shows no dashboards",
            by_hand(Action.OTHER, f"{_USE_DEBIAN}; {_OR_FILES}"),
        )


def _program_findings() -> Iterator[MachineFinding]:
    yield from system()
    if not all(map(process.exists, _PACKAGES)):
        yield MachineFinding(
            "VictoriaMetrics is installed from a Debian package, but this machine has no apt-get",
            by_hand(Action.OTHER, f"{_USE_DEBIAN}; {_OR_FILES}"),
        )


def _owner_findings(options: PlaceOptions) -> Iterator[MachineFinding]:
    owner = read_value(OWNER)
    if options.owner and owner and owner != options.owner:
        yield MachineFinding(
            "this machine has the monitor of another stack (or the state of this one was lost)",
            by_hand(
                Action.OTHER,
                "use another machine; to remove that monitor for good, run `etcd-monitor uninstall"
                " --yes` here",
            ),
        )


def _address_findings(options: PlaceOptions) -> Iterator[MachineFinding]:
    own = host.own_addresses()
    address = options.listen
    if address.startswith("127.") or address in _ANYWHERE or address in own:
        return
    others = " ".join(address for address in own if not address.startswith("fe80"))
    yield MachineFinding(
        f"the listen address {address} is not on this machine (it has: {others})",
        Remedy("correct listen in {monitor}", monitor=Edit("etcd_monitor", EditKind.SET)),
    )


def _port_findings(port: int, unit: str, *, ours: bool) -> Iterator[MachineFinding]:
    holder = host.holder_of_port(port, unit)
    if holder is None or (not holder and ours):
        return
    whose = holder or f"the unit {unit}, which does not belong to this stack"
    yield MachineFinding(
        f"port {port} is in use by {whose}",
        by_hand(
            Action.DECIDE, "stop it, or use another machine: an existing monitor is not taken over"
        ),
    )


def _data_findings(options: PlaceOptions, real: Path, *, ours: bool) -> Iterator[MachineFinding]:
    last = read_value(DATA)
    if last and ours and last != options.data:
        yield MachineFinding(
            f"the monitor has its data in {last} and cannot be moved to {options.data}",
            by_hand(
                Action.UNDO_EDIT,
                Text(
                    "restore data; or delete {etcd_monitor}, run `pulumi up`, move the directory,"
                    " and add {etcd_monitor} again"
                ),
            ),
        )
    choose = Remedy(
        "set data in {monitor} to another directory", monitor=Edit("etcd_monitor", EditKind.SET)
    )
    if unusable := data_directory.find_path_problem(Path(options.data), real, choose):
        yield unusable
    for cluster in () if ours else clusters():
        claimed = claim_file.read(Paths(cluster))
        if claimed and claimed.real_data and host.overlap(real, claimed.real_data):
            yield MachineFinding(
                Coded(
                    "monitor-data-overlaps",
                    "{data} overlaps with the data of {name}",
                    data=options.data,
                    name=claimed.name,
                ),
                choose,
            )
    if real.exists() and not real.is_dir():
        yield MachineFinding(f"{real} is not a directory", choose)
    elif real.is_dir() and not _is_usable_directory(real):
        yield MachineFinding(
            f"{real} is not empty and was not created by etcd-monitor",
            by_hand(
                Action.DECIDE,
                Text("inspect it, then move its contents away, or {choose}", choose=choose),
            ),
        )


def _is_usable_directory(real: Path) -> bool:
    """Return whether the directory is empty or contains the data of a former monitor."""
    return (real / MARK).exists() or {path.name for path in real.iterdir()} <= {"lost+found"}


def _unit_findings() -> Iterator[MachineFinding]:
    return unit_names.conflicts((STORE, ALERTS), "to keep it, use another machine")


def _disk_findings(options: PlaceOptions, real: Path, *, ours: bool) -> Iterator[MachineFinding]:
    free = host.free_mib(host.existing_parent(real))
    # Require free space only for a new monitor. An update of an installed one, such as a shorter
    # retention, may be what fixes a full disk.
    if not ours and free < _FREE_MIB:
        yield MachineFinding(
            f"only {free} MiB are free for {options.data}",
            by_hand(Action.FREE_DISK, f"free at least {_FREE_MIB} MiB"),
        )
    if not (ours or host.has_inodes(real)):
        yield MachineFinding(
            f"the disk of {options.data} is out of inodes",
            by_hand(Action.FREE_DISK, write_errors.advise_on_inodes(options.data)),
        )
