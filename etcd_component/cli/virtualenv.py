"""Checks of a project's Python environment, which breaks when its Python is replaced."""

import re
import shlex
import sys
from pathlib import Path
from typing import Final

from etcd_component.cli import project
from etcd_component.debug_log import children
from etcd_component.debug_log.errors import log_ignored
from etcd_component.inventory import init_project
from etcd_component.model.errors import ReportedError

BASE_PYTHON: Final[str] = getattr(sys, "_base_executable", sys.executable)
"""The Python that runs this command. It is new enough, which the `python3` on PATH may not be."""
_PROBE: Final = (
    "import sys; from importlib.util import find_spec;"
    " sys.exit(sys.version_info < (3, 11) or not all(map(find_spec, sys.argv[1:])))"
)


def has_packages(folder: Path, *packages: str) -> bool:
    """Return whether the environment's Python starts, is new enough, and finds the packages."""
    words = [str(folder.absolute() / "bin/python"), "-c", _PROBE, *packages]
    try:
        return not children.run(words, cwd=folder, capture_output=True, check=False).returncode
    except OSError:
        log_ignored()
        return False


def is_broken(folder: Path) -> bool:
    """Return whether the environment exists but cannot run a program.

    A missing environment is not broken, because Pulumi creates it.
    """
    return (folder / "pyvenv.cfg").exists() and not has_packages(folder, "pulumi")


def interpreters(folder: Path) -> list[Path]:
    """Return the links to the environment's Python.

    A repair must delete them first, because `python -m venv` does not replace them.
    """
    links = sorted(folder.glob("bin/python*"))
    return [each for each in links if re.fullmatch(r"python[\d.]*", each.name)]


def require_working(stack: str) -> None:
    """Raise ReportedError if Pulumi would end in a traceback before the program begins."""
    match project.file(), project.settings().get("runtime"):
        case Path(parent=root), {"options": {"virtualenv": str(name), **options}}:
            # The other toolchains manage their environments themselves.
            if options.get("toolchain", "pip") == "pip" and is_broken(root / name):
                raise ReportedError(
                    f"{root / name} has no working Python with the project's packages, as after an"
                    " upgrade of this machine's Python. Fix: run"
                    f" `{_repair_command(root, name, stack)}`"
                )


def _repair_command(root: Path, name: str, stack: str) -> str:
    if init_project.is_written(root) and Path(name) == Path("venv"):
        return shlex.join(["etcd-cluster", "init", str(root), "--stack", stack])
    # Do not advise `venv --clear`: it would empty the folder, which may be the project's own or a
    # shared one.
    unlink = ["rm", "-f", *map(str, interpreters(root / name))]
    create = [BASE_PYTHON, "-m", "venv", str(root / name)]
    install = [str(root / name / "bin/pip"), "install", "-r", str(root / "requirements.txt")]
    return " && ".join(map(shlex.join, (unlink, create, install)))
