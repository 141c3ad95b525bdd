"""The monitor's node runs a newer Debian, whose VictoriaMetrics is new enough."""

from __future__ import annotations

from typing import TYPE_CHECKING

from dev.lab import base, disk, layer

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

    from dev.lab.naming import Naming

NAME = "monitor"
NUMBER = 20

_PORT = 8428

# The package is only downloaded, because the monitor installs it itself. With apt's lists and the
# package in the image, this works offline.
_CUSTOMIZE = """set -eu
export DEBIAN_FRONTEND=noninteractive
apt-get -qq update
apt-get -qq install -y --no-install-recommends --download-only victoria-metrics
rm -f /etc/resolv.conf
"""


def layers(say: Callable[[str], None]) -> tuple[Path, ...]:
    """Return the directories of the system, the upper one first; missing ones are built.

    Raises LabError when a package cannot be fetched.
    """
    return layer.add(NAME, _CUSTOMIZE, (base.ensure(say, base.NEXT),), say)


def is_enabled(naming: Naming) -> bool:
    """Whether the lab has a node for a monitor."""
    return disk.selected_system(naming, NUMBER) == NAME


def setting(naming: Naming) -> dict[str, str]:
    """Return `etcd_monitor` of the site file.

    It listens where this machine reaches it, so that a browser needs one tunnel at most, to here.
    """
    address = naming.address(NUMBER)
    return {"host": address, "listen": f"{address}:{_PORT}"}
