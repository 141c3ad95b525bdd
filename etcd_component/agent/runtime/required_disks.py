"""The disks that must be mounted before a command of `etcd-node` may run."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING

from etcd_component.advice.text import Text
from etcd_component.agent.runtime import claim_file, node_state
from etcd_component.agent.runtime.options import BackupFirstOptions, GuardOptions, UninstallOptions
from etcd_component.agent.system import mounts
from etcd_component.shared.io import files
from etcd_component.shared.io.output import refuse
from etcd_component.shared.machine.node_services import SERVICES
from etcd_component.shared.values.parsing import value_in

if TYPE_CHECKING:
    from etcd_component.agent.runtime.frame import Run
    from etcd_component.shared.machine.missing_disk import Missing
    from etcd_component.shared.machine.paths import Paths

_WITHOUT_DATA = {
    # A member without its disk can still leave, and its node can still act for the cluster.
    *("leave", "removal-check", "remove-member", "disarm", "place-leader"),
    *("access", "declare", "drop-role", "drop-user", "backup-first"),
    *("hold", "outdated-logins", "interim-users", "retire", "release"),
    *("tls", "backup-verify"),
    *(service.command for service in SERVICES if not service.needs_data_disk),
}
"""The commands that neither write to the data nor need etcd to run here.

All others are refused while the data disk is missing.
"""
_WITH_SNAPSHOTS = {"backup", "backup-first", "backup-replaced", "backup-verify", "restore-prepare"}
"""The commands that prepare a snapshot in `Paths.backup_work`."""


def find_missing(paths: Paths, data: str = "", seconds: float = mounts.PATIENT) -> Missing | None:
    """Return a missing disk of the instance's data, configuration or programs, or None.

    `data` is the data directory; by default the one that the machine has recorded.
    """
    data = data or recorded_data(paths)
    found = mounts.find_missing_for_data(Path(data), seconds) if data else None
    return found or mounts.find_missing(paths.etc, paths.current, seconds=seconds)


def recorded_data(paths: Paths) -> str:
    """Return the data directory, or "". Unlike `Instance.load`, this does not touch its disk."""
    claimed = claim_file.read(paths)
    configured = value_in(files.read_text(paths.configuration), "data-dir")
    return (claimed.data if claimed else "") or configured


def require(run: Run) -> None:
    """Raise Refusal if the command would write, delete or start on a disk that is missing."""
    found = find_missing(run.paths) if uses_data(run) else None
    # Skip `backup-first --local`, which takes an extra backup on a second voter. That command
    # checks this disk itself and only warns, because it must not fail the update.
    is_optional = isinstance(run.options, BackupFirstOptions) and run.options.local
    if found is None and run.word in _WITH_SNAPSHOTS and not is_optional:
        found = mounts.find_missing(run.paths.backup_work)
    if found:
        name = claim_file.read_holder(run.paths).name or run.paths.cluster
        refuse(Text("{name}: {found}. Then run this again", name=name, found=str(found)))


def uses_data(run: Run) -> bool:
    """Return whether the command writes to the data, deletes it, or needs etcd to run here."""
    options = run.options
    if isinstance(options, UninstallOptions):
        deletes = options.remove_data
    elif isinstance(options, GuardOptions):
        # In a destroy, `guard --remove` runs before any member stops. If the final snapshot would
        # need the missing disk, refuse now, while the cluster is still intact.
        deletes = options.remove and not options.no_final_snapshot
    else:
        return run.word not in _WITHOUT_DATA
    # The data of a member that has left is not needed, so a dead disk does not stop its removal.
    return deletes and not node_state.has_left(run.paths)
