"""Paths on the monitor's machine."""

from __future__ import annotations

from pathlib import Path

from etcd_component.shared.io import files

PROGRAM = Path("/usr/local/sbin/etcd-monitor")
RUN = Path("/run/etcd-monitor")
"""The runtime directory. Only root can write here, so no other user can plant a link."""
CONFIGURATION = Path("/etc/etcd-monitor")
OWNER = CONFIGURATION / "owner"
"""The file with the ID of the stack that the machine belongs to."""
FORMAT = CONFIGURATION / "format"
"""The file that records the format of the monitor's files; see `formats`."""
DATA = CONFIGURATION / "data"
"""The file with the path of the data directory, as the inventory gives it."""
REAL_DATA = CONFIGURATION / "real-data"
"""The file with the path of the data directory, with links resolved at the installation."""
MADE_PARENT = CONFIGURATION / "found-parent"
"""The file that names the data directory's nearest parent that existed before installation."""
INSTALLING = CONFIGURATION / "installing"
"""Exists while the package is being installed."""
INSTALLED = CONFIGURATION / "installed-files"
"""The file that lists the files which updates have installed in this directory, one a line."""
USER = "etcd-monitor"
HTTP_USER = "monitor"
"""The user name for HTTP, if the monitor requires a password."""
STORE, ALERTS = "etcd-monitor.service", "etcd-monitor-alerts.service"
MARK = ".etcd-monitor"
"""A file that marks a data directory as created by etcd-monitor."""


def read_value(path: Path) -> str:
    """Return the content of a one-line file, or "" if it is missing."""
    return files.read_text(path).strip()
