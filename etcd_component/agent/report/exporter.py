"""The systemd units that save the node's metrics and serve them."""

from __future__ import annotations

import hashlib
from pathlib import Path
from typing import TYPE_CHECKING

from etcd_component.advice.text import Text
from etcd_component.agent.preflight import firewall, network
from etcd_component.agent.runtime.instance import Instance
from etcd_component.agent.system import host, systemd, units
from etcd_component.agent.system.waits import attempts
from etcd_component.shared.io import files
from etcd_component.shared.io.output import Refusal, doing, refuse, say, warn
from etcd_component.shared.machine.node_services import EXPORTER
from etcd_component.shared.machine.paths import UNITS, Paths
from etcd_component.shared.protocol.sections import split_sections
from etcd_component.shared.values.parsing import as_number, first_group

if TYPE_CHECKING:
    from collections.abc import Mapping

    from etcd_component.agent.runtime.frame import Run
    from etcd_component.agent.runtime.options import RemovableOptions
    from etcd_component.agent.system.waits import Waits


def install(run: Run[RemovableOptions]) -> None:
    """Install the units from standard input and start them. Raises Refusal."""
    paths, instance = run.paths, Instance.load(run.paths)
    desired = split_sections(run.stdin)
    if not desired.get(f"{EXPORTER.unit(paths)}.service"):
        refuse(f"standard input has no section `--- {EXPORTER.unit(paths)}.service`")
    _refuse_missing_directory(instance, desired)
    _refuse_port_of_another(instance, desired)
    _stop_exporting(paths)
    texts = {name: desired.get(name, "") for name in EXPORTER.unit_names(paths)}
    _start(instance, units.write(texts), run.waits)


def _start(instance: Instance, started: list[str], waits: Waits) -> None:
    name, exporter = instance.name, EXPORTER.unit(instance.paths)
    systemd.require("daemon-reload")
    doing("writing metrics for the first time")
    if not systemd.systemctl("start", f"{exporter}.service"):
        refuse(f"{name}: the metrics cannot be written; see `journalctl -u {exporter}.service`")
    socket, listens = UNITS / f"{exporter}.socket", ""
    if socket.name in started:
        address = first_group(r"^ListenStream=(.*)$", files.read_text(socket))
        listens = f" and served at {address}"
        # Check the firewall here too: the port is usually set when a monitor is added, long after
        # the node's preflight.
        port = as_number(address.rpartition(":")[2])
        for remark in firewall.metrics_port(instance.client_url, port):
            warn(f"{name}: {remark.text}")
        _release_port(socket.name, port, waits)
    try:
        units.start(*started)
    except Refusal:
        refuse(
            Text(
                "{name}: {started} cannot be started; see `systemctl status {started}`. Does"
                " another program use the port ({etcd_exporter_port})?",
                name=name,
                started=" ".join(started),
            )
        )
    say(f"{name}: node metrics are written every 30 seconds{listens}")


def _release_port(socket: str, port: int, waits: Waits) -> None:
    """Stop the socket unit, and wait until its port is free. Raises Refusal.

    Each process that systemd starts inherits the listening socket, and closes it a moment later. A
    restart of the unit in that moment fails with "Address already in use".
    """
    systemd.require("stop", socket)
    for _ in attempts(waits.free_port, 0.05):
        if port not in host.listening_ports():
            return


def _refuse_missing_directory(instance: Instance, desired: Mapping[str, str]) -> None:
    directory = _textfile_directory(desired[f"{EXPORTER.unit(instance.paths)}.service"])
    if directory and not Path(directory).is_dir():
        refuse(
            Text(
                "{name}: the directory {directory} for node_exporter's textfiles"
                " ({etcd_textfile_dir}) does not exist. Create it, or correct the path",
                name=instance.name,
                directory=directory,
            )
        )


def _refuse_port_of_another(instance: Instance, desired: Mapping[str, str]) -> None:
    """Raise Refusal if another program uses the exporter's port.

    The preflight only warns of that, because a member must not be refused over its metrics.
    """
    port = _port(desired.get(f"{EXPORTER.unit(instance.paths)}.socket", ""))
    if port and (holder := network.holder_of_exporter_port(instance.paths, int(port))):
        refuse(
            Text(
                "{name}: the port {port} for node metrics ({etcd_exporter_port}) is in use by"
                " {holder}. Stop that program, or choose another port; no changes were made",
                name=instance.name,
                port=port,
                holder=holder,
            )
        )


def _port(socket: str) -> str:
    return first_group(r"^ListenStream=.*:(\d+)$", socket)


def _textfile_directory(service: str) -> str:
    return first_group(r"^ExecStart=.* --textfile (.*)$", service)


# ---- removal


def is_installed(paths: Paths) -> bool:
    """Return whether any of the exporter's units is installed."""
    return units.has_ours(EXPORTER.unit_names(paths))


def uninstall(paths: Paths) -> None:
    """Remove the units and the saved metrics, if there are any."""
    _stop_exporting(paths)
    units.remove(EXPORTER.unit_names(paths))
    files.remove(paths.metrics)


def _stop_exporting(paths: Paths) -> None:
    """Stop the exporter, and remove its file from node_exporter's textfile directory."""
    for kind in (".timer", ".service"):
        if files.is_ours(UNITS / f"{EXPORTER.unit(paths)}{kind}"):
            systemd.require("stop", f"{EXPORTER.unit(paths)}{kind}")
    former = _textfile_directory(files.read_text(UNITS / f"{EXPORTER.unit(paths)}.service"))
    if not former:
        return
    name = f"etcd-{paths.cluster}.prom"
    files.remove(Path(former, name))
    files.discard_abandoned_replacements(Path(former, name))


def fingerprint_units(paths: Paths) -> str:
    """Return a checksum of the units; `stopped` if they are inactive, empty if there are none."""
    here = [path for name in EXPORTER.unit_names(paths) if (path := UNITS / name).exists()]
    here = [path for path in here if not systemd.is_foreign(path)]
    if not here:
        return ""
    at_work = [path.name for path in here if path.suffix in {".timer", ".socket"}]
    if not at_work or not all(map(systemd.is_active, at_work)):
        return "stopped"
    return hashlib.sha256(b"".join(path.read_bytes() for path in here)).hexdigest()
