"""The project's Python environment, in which Pulumi runs the program."""

import shlex
import shutil
import subprocess
from pathlib import Path

from etcd_component.cli import installation, terminal, virtualenv
from etcd_component.debug_log import children
from etcd_component.model.errors import ReportedError

FOLDER = Path("venv")
_PYTHON = "venv/bin/python"
_REQUIREMENTS = Path("requirements.txt")
_INSTALLED = Path("venv/installed-requirements.txt")
"""A copy of requirements.txt as of the last finished installation.

It is written last, so that an interrupted installation is repeated.
"""


def install() -> None:
    """Install the requirements into `venv`, unless its Python has them. Raises ReportedError."""
    wanted = _REQUIREMENTS.read_bytes()
    is_current = _INSTALLED.exists() and _INSTALLED.read_bytes() == wanted
    if is_current and virtualenv.has_packages(FOLDER, "pulumi", "etcd_component"):
        return
    terminal.show(f"Installing {_REQUIREMENTS} into venv ...")
    _INSTALLED.unlink(missing_ok=True)
    # uv and pip do not share their settings. Use the tool that installed this package, because it
    # is known to reach a package index.
    uses_uv = bool(installation.installer() == "uv" and shutil.which("uv"))
    if not virtualenv.has_packages(FOLDER, "pip"):
        _create(uses_uv=uses_uv)
    if uses_uv:
        # Install pip too, because Pulumi asks pip which plugins the program needs.
        _run("uv", "pip", "install", "--python", _PYTHON, "pip", "-r", str(_REQUIREMENTS))
    else:
        _run(_PYTHON, "-m", "pip", "install", "--quiet", "-r", str(_REQUIREMENTS))
    _INSTALLED.write_bytes(wanted)


def _create(*, uses_uv: bool) -> None:
    """Create or repair `venv` with the Python that runs this command. No package is deleted."""
    for link in virtualenv.interpreters(FOLDER):
        link.unlink()
    if uses_uv:
        _run("uv", "venv", "--allow-existing", "--python", virtualenv.BASE_PYTHON, "venv")
    else:
        _run(virtualenv.BASE_PYTHON, "-m", "venv", "venv")


def _run(*words: str) -> None:
    done = children.run(
        words, stdin=subprocess.DEVNULL, capture_output=True, errors="replace", check=False
    )
    if done.returncode:
        last = (done.stdout + done.stderr).strip().splitlines()[-12:]
        raise ReportedError("\n  ".join([f"`{shlex.join(words)}` failed:", *last]))
