"""Switching an adopted member from its former systemd unit to ours, and back.

The former unit is the one that ran etcd before the adoption. Both units use the same data. Wherever
a power failure interrupts the switch, the next boot starts at most one etcd:

- If both units have the same name, systemd runs one process, and the drop-in of `unit_pin`
  decides which.
- If not, the former unit starts only while our unit file does not exist.

Our unit can never bootstrap a cluster. The former unit could, so it is never started on an empty
data directory. The switch is idempotent in both directions.
"""

from __future__ import annotations

import contextlib
from pathlib import Path
from typing import TYPE_CHECKING

from etcd_component.advice.codes import Coded
from etcd_component.advice.remedy import UP, Edit, EditKind, Remedy
from etcd_component.agent.etcd import wal
from etcd_component.agent.member.adopted import former_files
from etcd_component.agent.member.data import data_directory
from etcd_component.agent.member.installation import config_file
from etcd_component.agent.member.installation.drift import record_checksums
from etcd_component.agent.member.process import shutdown
from etcd_component.agent.member.units import boot_drop_in, unit_pin
from etcd_component.agent.runtime import markers, node_state
from etcd_component.agent.system import dependents, mounts, systemd
from etcd_component.shared.adoption.adoption_record import CLAIMED, RETURNING, SWITCHING
from etcd_component.shared.io import files
from etcd_component.shared.io.output import Refusal, doing, refuse, warn
from etcd_component.shared.machine.dependent_units import BINDS_TO
from etcd_component.shared.machine.service import SERVICE_USER

if TYPE_CHECKING:
    from etcd_component.agent.decide.node_state import NodeState
    from etcd_component.agent.runtime.instance import Instance
    from etcd_component.shared.adoption.adoption_record import NodeAdoption
    from etcd_component.shared.machine.paths import Paths


def runs_ours(paths: Paths) -> bool:
    """Return whether the unit's process runs our program or reads our configuration.

    Either is enough: an etcd that the module `relay` has started runs our program, but reads a copy
    of the configuration.
    """
    pid = systemd.show_or_refuse(paths.unit).main_pid
    words = files.read_text(Path(f"/proc/{pid}/cmdline")).split("\0")
    is_our_program = words[0] == str(paths.current / "bin" / "etcd")
    return is_our_program or f"--config-file={paths.configuration}" in words


def runs_former(paths: Paths, record: NodeAdoption) -> bool:
    """Return whether the former etcd is running and ready."""
    return systemd.is_active(record.unit) and not (record.unit == paths.unit and runs_ours(paths))


def install_ours(instance: Instance, record: NodeAdoption) -> None:
    """Install our unit for the next start. The former etcd keeps running. Raises Refusal."""
    paths = instance.paths
    doing(f"installing {paths.unit}")
    markers.note_adoption(paths, record.with_stage(SWITCHING))
    state = node_state.read(paths)
    config_file.write_joined(instance, state)
    config_file.compose(paths)
    wal.note_identity(paths, state, instance.data)
    unit_pin.write(paths, record.unit)
    files.atomic_write(paths.unit_file, files.read_text(paths.staged_unit))
    boot_drop_in.write(paths)
    record_checksums(paths, "config", (paths.settings, paths.unit_file))
    systemd.require("daemon-reload")
    systemd.enable(paths.unit)


def start_ours(instance: Instance, record: NodeAdoption) -> None:
    """Stop the former etcd and start ours, without waiting until it is ready.

    etcd's service user becomes the owner of the data. Raises Refusal.
    """
    paths = instance.paths
    doing(f"starting {paths.unit} in place of the former etcd")
    if runs_ours(paths) and systemd.is_active(paths.unit):
        data_directory.prepare(instance)
    elif _is_one_restart(paths, record):
        data_directory.prepare(instance)
        shutdown.begin("restart", paths.unit, instance.data)
    else:
        _stop(record.unit, instance)
        data_directory.prepare(instance)
        systemd.restart_without_waiting(paths.unit)
    # The drop-in of `unit_pin` keeps the former unit from starting even if it stays enabled, so
    # ignore a failure to disable that unit.
    with contextlib.suppress(Refusal):
        unit_pin.disable_blocked(paths)


def put_back(instance: Instance, record: NodeAdoption) -> None:
    """Start the former etcd in place of ours, without waiting for it. Raises Refusal."""
    paths = instance.paths
    require_data(instance, node_state.read(paths))
    doing(f"putting the member back under {record.unit}")
    markers.note_adoption(paths, record.with_stage(RETURNING))
    is_former = runs_former(paths, record)
    if record.unit != paths.unit or not (is_former or _is_one_restart(paths, record)):
        _stop(paths.unit, instance)
    if record.user != SERVICE_USER:
        user, group, _ = record.owners[str(instance.real)]
        files.chown_tree(instance.real / "member", user, group)
    former_files.restore_owner(record.owners, instance.real)
    _restore_unit(paths, record)
    if not is_former:
        shutdown.begin("restart", record.unit, instance.data)
    markers.forget_membership(paths)
    markers.forget_identity(paths)
    markers.forget_start(paths)
    files.remove(paths.etc / "as-put.config")
    config_file.compose(paths)
    markers.note_adoption(paths, record.with_stage(CLAIMED))


def require_data(instance: Instance, state: NodeState) -> None:
    """Raise Refusal if the former unit would start without the member's data."""
    if missing := mounts.find_missing_for_data(instance.data):
        refuse(str(missing))
    if not instance.holds_member or state.has_left:
        refuse(
            Coded(
                "former-unit-without-data",
                "{data} holds no member of the cluster, so the former unit is not started: it"
                " could bootstrap a new cluster. {fix}",
                data=instance.data,
                fix=Remedy(
                    "Mount the data, or raise {rejoin} on its {host} and run {up}",
                    rejoin=Edit("etcd_rejoin", EditKind.RAISE),
                    up=UP,
                ),
            )
        )


def require_no_other_stop(paths: Paths, record: NodeAdoption, denial: str) -> None:
    """Raise Refusal if exchanging the units would also stop a dependent unit."""
    if not _is_one_restart(paths, record):
        for unit in sorted({paths.unit, record.unit}):
            dependents.require_none(unit, denial, BINDS_TO)


def _restore_unit(paths: Paths, record: NodeAdoption) -> None:
    is_renamed = record.unit != paths.unit
    if is_renamed and record.was_enabled:
        systemd.systemctl("enable", "-q", "--no-reload", record.unit)
    if files.is_ours(paths.unit_file) and (is_renamed or not record.was_enabled):
        systemd.require("disable", "-q", "--no-reload", paths.unit)
    former_files.restore(paths, record)
    # If our unit file is still there, no former file has replaced it: the former unit has another
    # name, or belongs to a package. So delete our file.
    if files.is_ours(paths.unit_file):
        files.remove(paths.unit_file)
    boot_drop_in.remove(paths)
    unit_pin.remove(paths)
    systemd.require("daemon-reload")
    # If both units have the same name, the link that starts the unit at boot may lead to the
    # deleted file, so enable the unit again.
    needs_link = record.was_enabled and not (is_renamed and systemd.show(record.unit).enabled)
    if needs_link and not systemd.systemctl("enable", "-q", "--force", "--no-reload", record.unit):
        warn(f"{record.unit} may not start at the next boot; run `systemctl enable {record.unit}`")
    systemd.systemctl("reset-failed", *{paths.unit, record.unit})


def _is_one_restart(paths: Paths, record: NodeAdoption) -> bool:
    """Return whether a single systemd restart job can exchange the units.

    systemd finishes that job even if the agent is killed.
    """
    return record.unit == paths.unit and record.user == SERVICE_USER


def _stop(unit: str, instance: Instance) -> None:
    if systemd.show_or_refuse(unit).main_pid:
        shutdown.begin("stop", unit, instance.data)
    systemd.stop(unit)
