"""Where a restore keeps the restored and the former data on a node."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from pathlib import Path

    from etcd_component.agent.runtime.instance import Instance


def scratch(instance: Instance, number: int) -> Path:
    """Where the restored database waits, on the file system of the data."""
    return instance.real / f"restore-{number}"


def label(number: int) -> str:
    """Part of the name under which the former data is kept; see `former_data`."""
    return f"before-restore-{number}"


def former_data(instance: Instance, numbers: range) -> list[Path]:
    """The data that the restores of these numbers have replaced."""
    matches = (
        (re.fullmatch(r"member\.before-restore-(\d+)-\d{8}-\d{6}(-\d+)?", path.name), path)
        for path in instance.real.iterdir()
    )
    return sorted(path for match, path in matches if match and int(match[1]) in numbers)
