"""What systemd knows of units."""

from __future__ import annotations

import contextlib
import re
import shlex
import subprocess
from collections.abc import Iterable
from pathlib import Path
from typing import NamedTuple

from etcd_component.shared.io import files
from etcd_component.shared.io.output import Refusal
from etcd_component.shared.protocol.delivery import RELOAD_SECONDS

_PROPERTIES = (
    "Id,LoadState,MainPID,User,ExecStart,Environment,EnvironmentFiles,UnsetEnvironment,"
    "WorkingDirectory"
)
_ASSIGNMENT = re.compile(
    r"""(?ms)^[ \t]*(\w+)[ \t]*=[ \t]*(?:'([^']*)'|"((?:\\.|[^"\\])*)")?((?:\\.|[^\\\n])*)"""
)


class Unit(NamedTuple):
    """A service, as its next start would run it."""

    name: str
    pid: int
    user: str
    argv: list[str]
    environment: dict[str, str]
    directory: str


def units(names: Iterable[str]) -> list[Unit]:
    """Return the installed units with these names or patterns. Raises Refusal."""
    if not Path("/run/systemd/system").is_dir():
        return []
    shown = _systemctl("show", "--all", f"--property={_PROPERTIES}", "--", *names)
    found = [parse_unit(block) for block in shown.split("\n\n") if "LoadState=loaded" in block]
    return [*{unit.name: unit for unit in found}.values()]


def parse_unit(block: str) -> Unit:
    """Parse one unit's block of `systemctl show`."""
    values = dict(line.partition("=")[::2] for line in block.splitlines())
    environment = dict(word.partition("=")[::2] for word in _words(values.get("Environment", "")))
    for file in re.findall(r"(?m)^EnvironmentFiles?=/(.*) \(", block):
        for match in sorted(Path("/").glob(file)):
            environment.update(_parse_environment_file(files.read_text(match)))
    for name in _words(values.get("UnsetEnvironment", "")):
        environment.pop(name, None)
    line = values.get("ExecStart", "").partition("argv[]=")[2].partition(" ; ")[0]
    line = re.sub(r"\$\{?(\w+)\}?", lambda name: environment.get(name[1], ""), line)
    return Unit(
        values["Id"],
        int(values.get("MainPID") or 0),
        values.get("User") or "root",
        line.split(),
        environment,
        values.get("WorkingDirectory", "").lstrip("!-") or "/",
    )


def _parse_environment_file(text: str) -> dict[str, str]:
    """Parse an `EnvironmentFile`.

    Unlike a shell, systemd ignores a line with `export`, and keeps quotes within a value.
    """
    return {
        name: single
        + re.sub(r'\\(?:\n|(["\\`$]))', r"\1", double)
        + re.sub(r"\\(?:\n|(.))", r"\1", rest.strip())
        for name, single, double, rest in _ASSIGNMENT.findall(text)
    }


def parse_shell_variables(text: str) -> dict[str, str]:
    """Parse the variable assignments in a shell script."""
    found = re.findall(r"(?m)^[ \t]*(?:export )?(\w+)[ \t]*=(.*)", text)
    return {name: " ".join(_words(value)) for name, value in found}


def _words(text: str) -> list[str]:
    with contextlib.suppress(ValueError):
        return shlex.split(text)
    return text.split()


def restart(unit: str) -> None:
    """Restart a unit if it is running. Raises Refusal.

    Units that require it, as Patroni's may, are not restarted.
    """
    _systemctl("try-restart", "--job-mode=ignore-requirements", "--", unit, seconds=RELOAD_SECONDS)


def journal(pid: int, since: float) -> str:
    """Return what a process has logged since a time; empty if that cannot be read."""
    with contextlib.suppress(OSError, subprocess.SubprocessError):
        return _run(["journalctl", "-qo", "cat", f"--since=@{since:.6f}", f"_PID={pid}"], 10)
    return ""


def _systemctl(*arguments: str, seconds: float = 10) -> str:
    try:
        return _run(["systemctl", *arguments], seconds)
    except (OSError, subprocess.SubprocessError):
        raise Refusal(
            f"`systemctl {arguments[0]} {arguments[-1]}` has failed. Fix: see `journalctl -e` there"
        ) from None


def _run(argv: list[str], seconds: float) -> str:
    done = subprocess.run(argv, input=b"", capture_output=True, timeout=seconds, check=True)
    return done.stdout.decode(errors="replace")
