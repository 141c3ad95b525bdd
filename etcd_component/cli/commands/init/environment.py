"""The project's Python environment, in which Pulumi runs the program."""

import shlex
import shutil
import subprocess
import sys
from pathlib import Path

from etcd_component.cli import installation, terminal
from etcd_component.model.errors import ReportedError

_PYTHON = "venv/bin/python"
_REQUIREMENTS = Path("requirements.txt")
_INSTALLED = Path("venv/installed-requirements.txt")
"""A copy that is written last, so that an interrupted installation is repeated."""


def install() -> None:
    """Install the requirements into `venv`, unless that is done. Raises ReportedError."""
    wanted = _REQUIREMENTS.read_bytes()
    if Path(_PYTHON).exists() and _INSTALLED.exists() and _INSTALLED.read_bytes() == wanted:
        return
    terminal.show(f"Installing {_REQUIREMENTS} into venv ...")
    # uv and pip do not share their settings. The one that installed this copy reaches an index.
    if installation.installer() == "uv" and shutil.which("uv"):
        if not Path(_PYTHON).exists():
            _run("uv", "venv", "--allow-existing", "--python", sys.executable, "venv")
        # Pulumi asks pip which plugins the program needs.
        _run("uv", "pip", "install", "--python", _PYTHON, "pip", "-r", str(_REQUIREMENTS))
    else:
        if not Path("venv/bin/pip").exists():
            _run(sys.executable, "-m", "venv", "venv")
        _run(_PYTHON, "-m", "pip", "install", "--quiet", "-r", str(_REQUIREMENTS))
    _INSTALLED.write_bytes(wanted)


def _run(*words: str) -> None:
    done = subprocess.run(
        words, stdin=subprocess.DEVNULL, capture_output=True, errors="replace", check=False
    )
    if done.returncode:
        last = (done.stdout + done.stderr).strip().splitlines()[-12:]
        raise ReportedError("\n  ".join([f"`{shlex.join(words)}` failed:", *last]))
