"""`defrag-config`: install the rule and the timer of defragmentations, or remove them."""

from __future__ import annotations

import time
from typing import TYPE_CHECKING

from etcd_component.agent.runtime.instance import Instance
from etcd_component.agent.system import timers, units
from etcd_component.shared.io import files
from etcd_component.shared.io.output import refusing, say
from etcd_component.shared.machine.node_services import DEFRAG
from etcd_component.shared.machine.paths import PROGRAM
from etcd_component.shared.protocol.defrag_settings import DefragSettings, minute_of_day

if TYPE_CHECKING:
    from etcd_component.agent.runtime.frame import Run
    from etcd_component.agent.runtime.options import RemovableOptions
    from etcd_component.shared.machine.paths import Paths

TICK = 60
"""Seconds between two runs."""


def install(run: Run[RemovableOptions]) -> None:
    """Install the timer, with the settings from standard input. Raises Refusal."""
    paths, instance = run.paths, Instance.load(run.paths)
    with refusing(ValueError, "the settings on standard input cannot be used"):
        settings = DefragSettings.parse(run.stdin)
    minute_of_day(settings.rule.time_zone, time.time())
    files.atomic_write(paths.defrag_settings, run.stdin, 0o600)
    question = f"{instance.name} should be defragmented"
    units.install(
        timers.render_units(DEFRAG.unit(paths), _render_service(instance), TICK, question)
    )
    say(f"{instance.name}: defragmented by rule from now on")


def _render_service(instance: Instance) -> str:
    """Return the text of the service's unit."""
    unit = DEFRAG.unit(instance.paths)
    return f"""\
# Written by etcd-node. Changes will be overwritten: use `systemctl edit {unit}.service`.
[Unit]
Description=Defragment {instance.name} of cluster {instance.cluster}, if that is due
CollectMode=inactive-or-failed

[Service]
Type=oneshot
ExecStart={PROGRAM} defrag-if-due --cluster {instance.cluster}

{timers.DIRECTORIES}# A learner is defragmented by a restart with one more setting.
ReadWritePaths={instance.paths.etc}
# Before a restart, it compares etcd's open files with those on the disk.
CapabilityBoundingSet=CAP_CHOWN CAP_DAC_OVERRIDE CAP_DAC_READ_SEARCH CAP_SYS_PTRACE
{timers.SANDBOX}# The data directory may be there.
ProtectHome=read-only
"""


def is_installed(paths: Paths) -> bool:
    """Return whether the settings or our timer are here."""
    return paths.defrag_settings.exists() or units.has_ours([f"{DEFRAG.unit(paths)}.timer"])


def uninstall(paths: Paths) -> None:
    """Remove timer, settings and record."""
    units.remove(DEFRAG.unit_names(paths))
    if paths.defrag_settings.exists() or paths.defrag_record.exists():
        files.remove(paths.defrag_record)
        # systemd creates the parent directory for the service.
        files.remove_if_empty(paths.snapshots, paths.snapshots.parent)
        files.remove(paths.defrag_settings)
