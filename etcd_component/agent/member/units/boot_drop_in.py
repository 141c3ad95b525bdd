"""Lets a machine finish its boot while etcd waits for a quorum.

etcd reports that it is ready only once it has a quorum, and its unit has no start timeout. Without
this drop-in, `multi-user.target` and every unit that is ordered after etcd would wait as long. The
settings are not in the unit file, because a change of that file restarts the member.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_component.agent.system import drop_ins, systemd
from etcd_component.shared.io import files

if TYPE_CHECKING:
    from pathlib import Path

    from etcd_component.shared.machine.paths import Paths

# JobRunningTimeoutSec must exceed the unit's TimeoutStopSec: a restart that timed out while etcd is
# stopping would not start it again. See systemd.unit(5), systemd.service(5) and systemd.target(5).
_DROP_IN = """\
# Written by etcd-node: the boot ends while etcd waits for a quorum.
[Unit]
# The default dependencies of a service, except that multi-user.target does not wait for it.
DefaultDependencies=no
Requires=sysinit.target
After=sysinit.target basic.target
Conflicts=shutdown.target
Before=shutdown.target
# Units with After= on this one wait no longer than this. etcd keeps running.
JobRunningTimeoutSec=90s
"""


def drop_in(paths: Paths) -> Path:
    """Return the drop-in's path. Its name sorts early, so that `systemctl edit` overrides it."""
    return drop_ins.path(paths.unit_file.parent, paths.unit, "10-etcd-node-boot")


def write(paths: Paths) -> None:
    """Write the drop-in. Does not reload systemd. Raises Refusal, OSError."""
    drop_ins.write(drop_in(paths), _DROP_IN)


def is_intact(paths: Paths) -> bool:
    """Return whether the drop-in is as it was written."""
    return files.read_text(drop_in(paths)) == _DROP_IN


def ensure(paths: Paths) -> None:
    """Write the drop-in and reload systemd, unless it is already in effect.

    Nothing is restarted. Raises Refusal.
    """
    if not (is_intact(paths) and str(drop_in(paths)) in systemd.show(paths.unit).drop_ins):
        write(paths)
        systemd.require("daemon-reload")


def remove(paths: Paths) -> None:
    """Delete the drop-in. Does not reload systemd."""
    drop_ins.remove(drop_in(paths))
