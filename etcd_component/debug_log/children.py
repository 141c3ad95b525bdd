"""Child processes, logged by a label. Their arguments, input and output stay out of the log."""

import logging
import subprocess
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from etcd_component.command_lines.pulumi_command_line import PulumiCommandLine
from etcd_component.etcd_api.call_log import LoggedCall, logged
from etcd_component.model.login import Login

_LOG = logging.getLogger(__name__)
_Argv = Sequence[str | Path]


def run(
    argv: _Argv, *, check: bool, label: str = "", **options: Any
) -> subprocess.CompletedProcess[Any]:
    """Call `subprocess.run`. The default label is the program's name."""
    with logged(label or _label(argv)) as call:
        done = subprocess.run(argv, check=check, **options)
        call.outcome = f"exit status {done.returncode}"
        return done


def start(argv: _Argv, *, label: str = "", **options: Any) -> subprocess.Popen[Any]:
    """Call `subprocess.Popen`. The end is logged when the caller waits for the process."""
    if _LOG.isEnabledFor(logging.DEBUG):
        return _LoggedProcess(argv, label or _label(argv), **options)
    return subprocess.Popen(argv, **options)


class _LoggedProcess(subprocess.Popen[Any]):
    def __init__(self, argv: _Argv, label: str, **options: Any) -> None:
        self._call, self._has_ended = LoggedCall(label), False
        try:
            super().__init__(argv, **options)
        except OSError as error:
            self._call.end(type(error).__name__)
            raise

    def wait(self, timeout: float | None = None) -> int:
        status = super().wait(timeout)
        if not self._has_ended:
            self._has_ended = True
            self._call.end(f"exit status {status}")
        return status


def _label(argv: _Argv) -> str:
    """Return the program's name; for `pulumi` also its command, stack and the names of flags."""
    words = [str(word) for word in argv]
    if words[0] != "pulumi":
        return Path(words[0]).name
    command = words[:3] if words[1:2] in (["stack"], ["config"]) else words[:2]
    flags = (
        f"--stack {value}" if name == "stack" and value else f"--{name}"
        for name, value in PulumiCommandLine.parse(words, {}).flags
        # Omit flags of one letter, which may be a piece of an unknown flag's value, and so of a
        # secret.
        if len(name) > 1
    )
    return " ".join([*filter(str.isalpha, command), *flags])


class _NamedLine(str):
    name: str


def with_name(name: str, line: str) -> str:
    """Return the remote command `line`, tagged with the `name` that the log shows for it."""
    result = _NamedLine(line)
    result.name = name
    return result


def name_of(line: str) -> str:
    """Return the name that `with_name` gave a remote command line, or else that of its program."""
    if isinstance(line, _NamedLine):
        return line.name
    return line.removeprefix("sudo -n ").partition(" ")[0].partition("=")[0]


def ssh_label(login: Login, purpose: str) -> str:
    """Return the label of an `ssh` process."""
    user = f"{login.user}@" if login.user else ""
    return f"ssh {user}{login.host} ({purpose})"
