"""Command `claim`: run the preflight checks, install the agent, and record the owning stack.

All of it happens under one lock. Other stacks then cannot change this monitor.
"""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING

from etcd_component.advice import codes
from etcd_component.agent.decide.monitor_claim import Holding, decide
from etcd_component.agent.monitor import data_disk, own_files, preflight
from etcd_component.agent.monitor.options import PlaceOptions, RemovalOptions
from etcd_component.agent.runtime import formats, install_program
from etcd_component.agent.system import locking
from etcd_component.shared.io import files
from etcd_component.shared.io.output import Refusal, refuse
from etcd_component.shared.machine.monitor_paths import (
    CONFIGURATION,
    DATA,
    FORMAT,
    OWNER,
    PROGRAM,
    RUN,
    read_value,
)

if TYPE_CHECKING:
    from etcd_component.agent.runtime.frame import Run
    from etcd_component.agent.runtime.options import Options
    from etcd_component.shared.operations.verdict import Verdict


def authorize(run: Run[Options]) -> Verdict:
    """Decide whether the command may run on this machine."""
    options = run.options
    removal = options if isinstance(options, RemovalOptions) else RemovalOptions()
    # Look for the monitor's own files, not for its configuration directory. An uninstall keeps that
    # directory if an administrator has put files there.
    is_there = OWNER.exists() or DATA.exists() or bool(own_files.names())
    return decide(
        Holding(is_there, read_value(OWNER), read_value(DATA)),
        owner=options.owner,
        removes=run.command.removes,
        remove_data=removal.remove_data,
        confirmed=removal.yes,
    )


def run(run: Run[PlaceOptions]) -> None:
    """Claim the machine as a monitor. Raises Refusal if the preflight fails."""
    options = run.options
    if not options.owner or not options.data:
        refuse(codes.Coded("monitor-claim-incomplete", "`claim` needs --owner and --data"))
    try:
        preflight.run(run)
    except Refusal:
        if not CONFIGURATION.is_dir():
            # Delete the lock file too, so that a failed preflight leaves nothing on the machine.
            locking.forget(RUN, "monitor")
        raise
    install_program.install(PROGRAM)
    run.result.agent = install_program.installed_sha256(PROGRAM)
    files.make_directory(CONFIGURATION)
    files.atomic_write(OWNER, f"{options.owner}\n")
    files.atomic_write(FORMAT, f"format={formats.CURRENT}\n")
    data_disk.require_at_start(Path(options.data))
