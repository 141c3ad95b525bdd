"""Programs from conda-forge, in versions that Debian does not have."""

import subprocess
from pathlib import Path

NEWEST_PYTHON = "3.15.1"
OLDEST_BASH = "bash=4.4.18"
"""RHEL 8 has bash 4.4 as its `sh`."""


def conda(package: str) -> Path:
    """Return the prefix of a package, which is downloaded once."""
    script = Path(__file__).parents[3] / "dev/get-conda"
    return Path(subprocess.check_output([script, package], text=True).strip())
