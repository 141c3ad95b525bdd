"""Facts about processes, also on systems without /proc, such as macOS."""

import subprocess
from pathlib import Path

import pytest

HAS_PROC = Path("/proc/self/stat").exists()
needs_proc = pytest.mark.skipif(not HAS_PROC, reason="this code for nodes needs Linux's /proc")


def state_and_parent(pid):
    """Return the letter of a process's state and its parent's ID, or None if it is gone."""
    try:
        if HAS_PROC:
            fields = Path(f"/proc/{pid}/stat").read_bytes().rpartition(b")")[2]
        else:
            fields = subprocess.check_output(["/bin/ps", "-o", "stat=", "-o", "ppid=", f"-p{pid}"])
    except (FileNotFoundError, ProcessLookupError, subprocess.CalledProcessError):
        return None
    state, parent, *_ = fields.decode().split()
    return state[0], int(parent)
