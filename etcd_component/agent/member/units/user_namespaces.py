"""Lets etcd start on a machine that has user namespaces turned off.

The unit has `PrivateUsers=yes`, and systemd cannot start it with `user.max_user_namespaces=0`
(https://github.com/systemd/systemd/issues/34983), which RHEL's STIG and Debian's hardening-runtime
set. A machine may be hardened long after the last update, so this is decided before each start.
"""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING

from etcd_component.agent.system import drop_ins, systemd
from etcd_component.shared.io import files

if TYPE_CHECKING:
    from etcd_component.shared.machine.paths import Paths

_LIMIT = Path("/proc/sys/user/max_user_namespaces")
_UNITS = Path("/run/systemd/system")
_DROP_IN = """\
# Written by etcd-node: this machine has user namespaces turned off.
[Service]
PrivateUsers=no
"""


def drop_in(paths: Paths) -> Path:
    """Return the drop-in's path in /run, which is writable on a full disk and cleared at boot."""
    return drop_ins.path(_UNITS, paths.unit, "etcd-node-user-namespaces")


def adapt_unit(paths: Paths) -> None:
    """Turn `PrivateUsers` off if the machine does not allow it. Raises Refusal."""
    file = drop_in(paths)
    if files.read_text(_LIMIT).strip() != "0" or str(file) in systemd.show(paths.unit).drop_ins:
        return
    drop_ins.write(file, _DROP_IN)
    systemd.require("daemon-reload")


def remove(paths: Paths) -> None:
    """Delete the drop-in. Does not reload systemd."""
    drop_ins.remove(drop_in(paths))
