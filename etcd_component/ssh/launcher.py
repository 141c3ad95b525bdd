"""The arguments of the launcher, `launcher.sh`: the script through which we run OpenSSH's `ssh`.

The launcher runs both our own commands and steps, which are the commands that Pulumi runs on
machines. Its arguments are words NAME=VALUE, followed by the command line. A step records the
arguments of the first table in the state. Those are the same for every user, and later releases
must go on reading them.

| name | value | default |
|---|---|---|
| `host` | the host name for `ssh` | |
| `port`, `user` | the stack's port and user | the user's SSH configuration, else 22 and root |
| `key` | the stack's key file, which is offered before the user's keys | |
| `pin` | the only trusted known_hosts lines, or `own` for the user's | no host key check |
| `name` | the name that a host certificate must have | |
| `via`, `via_port`, ... | the same for the stack's bastion | the user's proxy, if any |
| `upload` | the SHA-256 by which the file to send is found | standard input is sent |
| `target` | that file's remote path; used only by code that reads the state | |

| only for our own commands | value |
|---|---|
| `seconds`, `pauses` | the connection timeout, and the pauses between attempts |
| `before` | shell code that runs before the command line |
| `options` | options of `ssh` without blanks, which override the launcher's |
| `learn` | a directory for the learned host keys; the run connects once, and shares no connection |
| `attempt` | a `SudoAttempt`; steps use the default, `etcd` |

With an empty command line the launcher only logs in, and prints two lines: the socket of the shared
connection, and the `ControlPath` of its hops. A command line that begins with sudo runs in root's
home, and without sudo if the user logs in as root. `sudo_password.py` defines the two environment
variables that the launcher reads.
"""

import contextlib
import os
import stat
from collections.abc import Iterator, Mapping, Sequence
from functools import cache
from importlib import resources
from pathlib import Path
from typing import Final

from etcd_component.debug_log.errors import log_ignored
from etcd_component.model.login import AUTHORITY, OWN_PORT, OWN_USER, Login, Transport
from etcd_component.ssh import launcher_log
from etcd_component.ssh.errors import WorkstationError
from etcd_component.ssh.workstation import local_failures

NAME: Final = "etcd-ssh"
"""The launcher's `$0`, which marks a step in the state, and begins its own messages."""
SCRIPT_INDEX: Final = 2
"""The index of the launcher's text in an `interpreter`."""
NO_FILE: Final = "0" * 64
"""A value for `upload` that matches no file."""
_BASTION: Final = "via"
_FIRST_ARGUMENT: Final = 4


@cache
def script() -> str:
    """Return the launcher without comments and indentation, because steps record it."""
    text = (resources.files(__package__) / "launcher.sh").read_text(encoding="utf-8")
    lines = (line.strip() for line in text.splitlines())
    return "\n".join(line for line in lines if line and not line.startswith("#"))


def interpreter(login: Login, **more: str) -> list[str]:
    """Return the launcher's argument list for a login, without the final command line.

    `more` adds further NAME=VALUE words.
    """
    values = dict(_words(login, "host", ""))
    # Keep words with empty values, so that the list always has the same length. A plan that Pulumi
    # has saved (`--save-plan`) fixes that length, possibly before the login is known.
    values |= _words(login.bastion or Login("", OWN_PORT, OWN_USER), _BASTION, f"{_BASTION}_")
    words = [f"{name}={value}" for name, value in values.items()]
    return ["/bin/sh", "-c", script(), NAME, *words, *(f"{k}={v}" for k, v in more.items())]


def for_command(
    login: Login,
    seconds: int,
    before: str = "",
    options: Sequence[str] = (),
    learn: Path | None = None,
) -> list[str]:
    """Return the `interpreter` for one of our own commands.

    Unlike a step, such a command does not wait for a machine to boot.
    """
    return interpreter(
        login,
        seconds=str(seconds),
        pauses="",
        before=before,
        options=" ".join(options),
        learn=str(learn or ""),
        attempt=login.sudo_attempt,
    )


def _words(hop: Login, host: str, prefix: str) -> Iterator[tuple[str, str]]:
    keys = filter(None, (hop.host_key, *hop.other_host_keys))
    yield host, hop.host
    yield f"{prefix}port", str(hop.port or "")
    yield f"{prefix}user", hop.user
    yield f"{prefix}key", hop.key_file
    yield f"{prefix}name", hop.principal
    yield f"{prefix}pin", "\n".join(map(_known_hosts_line, keys))


def _known_hosts_line(key: str) -> str:
    marker = AUTHORITY if key.startswith(AUTHORITY) else ""
    return f"{marker}* {key.removeprefix(AUTHORITY)}"


def arguments(program: Sequence[str]) -> Mapping[str, str] | None:
    """Return the non-empty arguments in an `interpreter` of any release.

    Return None if the program is not a launcher.
    """
    if tuple(program[_FIRST_ARGUMENT - 1 : _FIRST_ARGUMENT]) != (NAME,):
        return None
    pairs = (word.partition("=")[::2] for word in program[_FIRST_ARGUMENT:])
    return {name: value for name, value in pairs if value}


def parse_login(values: Mapping[str, str], *, sudo: bool) -> Login:
    """Return the login that these `arguments` stand for."""
    bastion = _hop(values, _BASTION, f"{_BASTION}_") if _BASTION in values else None
    return _hop(values, "host", "", sudo=sudo, bastion=bastion)


def _hop(
    values: Mapping[str, str],
    host: str,
    prefix: str,
    *,
    sudo: bool = False,
    bastion: Login | None = None,
) -> Login:
    keys = [line.replace("* ", "", 1) for line in values.get(f"{prefix}pin", "").splitlines()]
    return Login(
        host=values[host],
        port=int(values.get(f"{prefix}port", OWN_PORT)),
        user=values.get(f"{prefix}user", OWN_USER),
        sudo=sudo,
        host_key=keys[0] if keys else None,
        other_host_keys=tuple(keys[1:]),
        bastion=bastion,
        transport=Transport.OPENSSH,
        key_file=values.get(f"{prefix}key", ""),
        principal=values.get(f"{prefix}name", ""),
    )


def own_directory() -> Path:
    """Return the launcher's private directory, creating it if needed. Raises WorkstationError."""
    path = Path(f"/tmp/{NAME}-{os.geteuid()}")  # noqa: S108 - its owner is checked
    try:
        path.mkdir(0o700, exist_ok=True)
        found = path.lstat()
    except FileExistsError:
        log_ignored()
        found = path.lstat()
    except OSError as error:
        raise local_failures.unwritable_error(path.parent, error) from None
    if found.st_uid != os.geteuid() or not stat.S_ISDIR(found.st_mode):
        raise WorkstationError(f"{path} is not a directory of yours; remove it")
    return path


def require_own_directory(log: str = "") -> None:
    """Raise WorkstationError if the launcher cannot write its files, now or in its `log`."""
    local_failures.require_writable(own_directory())
    # Check the log too, because space may have been freed since the launcher failed.
    if directory := launcher_log.unwritable_directory(log):
        raise local_failures.unwritable_error(Path(directory))


@contextlib.contextmanager
def using_own_directory() -> Iterator[None]:
    """Raise WorkstationError in place of an OSError that the launcher's directory has caused.

    That includes an error about an entry of the directory. The launcher can create each one again.
    """
    directory = own_directory()
    try:
        with local_failures.translate_errors(directory):
            yield
    except OSError as error:
        path = Path(error.filename2 or error.filename or directory)
        if path.parent != directory or not os.path.lexists(path):
            raise
        raise WorkstationError(
            f"this machine cannot write {path} ({error.strerror}). Fix: remove it."
            " Then repeat the command"
        ) from None
