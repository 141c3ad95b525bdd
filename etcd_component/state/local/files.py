"""Where Pulumi keeps the files of a stack. The source is `pkg/backend/diy` of Pulumi."""

import fcntl
import json
import os
import pwd
import re
import subprocess
from collections.abc import Iterator, Mapping
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from functools import lru_cache
from pathlib import Path
from typing import Final
from urllib.parse import parse_qs, unquote

from etcd_component.command_lines.stack_name import NO_ORGANIZATION, StackName
from etcd_component.debug_log import children
from etcd_component.debug_log.errors import ignoring
from etcd_component.ssh.workstation import paths

FORMATS: Final = (".json", ".json.gz", ".json.zst")
"""The endings of a state's file, which depend on the compression of the run that saved it."""
VARIABLES: Final = ("PULUMI_BACKEND_URL", "PULUMI_CREDENTIALS_PATH", "PULUMI_HOME", "PWD")
"""The environment variables that decide which backend Pulumi uses."""
_SECONDS: Final = 60
"""The timeout of `pulumi whoami`, which may have to reach a remote backend."""


@dataclass(frozen=True, slots=True)
class StackFiles:
    """The files of one stack in a `file://` backend."""

    root: Path
    """The backend's directory `.pulumi`."""
    project: str
    name: str

    @property
    def directory(self) -> Path:
        """The directory with the state's file, which the project's other stacks share."""
        return self.root / "stacks" / self.project

    @property
    def history(self) -> Path:
        """The directory that `pulumi stack rm` empties, and `pulumi stack rename` moves."""
        return self.root / "history" / self.project / self.name

    @property
    def lock_directory(self) -> Path:
        """The directory with the stack's locks."""
        return self.root / "locks" / NO_ORGANIZATION / self.project / self.name

    def states(self) -> list[Path]:
        """Return the state's files, the current one first. Only a change of format leaves two."""
        found = []
        for ending in FORMATS:
            file = self.directory / f"{self.name}{ending}"
            with ignoring(OSError):
                found.append((file.stat().st_mtime_ns, file))
        return [file for _, file in sorted(found, reverse=True)]

    def state(self) -> Path | None:
        """Return the file that Pulumi reads; None if the stack does not exist."""
        return next(iter(self.states()), None)

    def locks(self) -> list[Path]:
        """Return the files that Pulumi takes for locks, which include temporary files."""
        files = self.lock_directory.glob("*")
        return sorted(each for each in files if each.suffix != ".attrs" and each.is_file())

    @contextmanager
    def exclusively(self) -> Iterator[None]:
        """Keep other processes from replacing the state's copy, or from putting it back.

        Unlike a lock of Pulumi, this one needs no free space. NFS does not support it.
        """
        with ExitStack() as opened:
            with ignoring(OSError):  # A backend without stacks has no such directory.
                descriptor = os.open(self.directory, os.O_RDONLY)
                opened.callback(os.close, descriptor)
                fcntl.flock(descriptor, fcntl.LOCK_EX)
            yield


def format_of(file: Path) -> str:
    """Return the ending among `FORMATS` of a state or of one of its copies."""
    return next(each for each in FORMATS if file.name.removesuffix(".bak").endswith(each))


def locate(
    stack: str, start: Path | None = None, environment: Mapping[str, str] = os.environ
) -> StackFiles | None:
    """Return the files of a stack; None unless the backend is `file://` and can have that stack.

    `start` and `environment` are the working directory and the variables of `pulumi`.
    """
    start = paths.as_in_shell(start or Path.cwd(), environment)
    settings = paths.project_settings(start)
    root = _root(backend_url(settings, environment, start), start)
    parts = StackName.parse(stack, str(settings.get("name", "")))
    if root is None or parts.organization or not parts.project:
        return None
    return StackFiles(root, parts.project, parts.name)


def read_login_backend(
    environment: Mapping[str, str] = os.environ, start: Path | None = None
) -> str:
    """Return the backend of `pulumi login`, or an empty string. Arguments are as for `locate`."""
    start = paths.as_in_shell(start or Path.cwd(), environment)
    return _login_backend(environment, start) or ""


def is_backend_unknown(start: Path, environment: Mapping[str, str]) -> bool:
    """Return whether only encrypted credentials name the backend, and Pulumi does not tell it."""
    start = paths.as_in_shell(start, environment)
    url = backend_url(paths.project_settings(start), environment, start)
    return not url and _login_backend(environment, start) is None


def _login_backend(environment: Mapping[str, str], start: Path) -> str | None:
    home = environment.get("PULUMI_HOME") or str(_home() / ".pulumi")
    folder = environment.get("PULUMI_CREDENTIALS_PATH") or home
    with ignoring(OSError, ValueError, KeyError, TypeError):
        content = Path(folder, "credentials.json").read_bytes()
        if "$pulumiSecureStore" not in (credentials := json.loads(content)):
            return str(credentials["current"])
        return _ask_for_backend(content, folder, home, start)
    return ""


@lru_cache(maxsize=1)
def _ask_for_backend(_encrypted: bytes, folder: str, home: str, start: Path) -> str | None:
    """Ask Pulumi, which alone can decrypt its credentials. Each login changes the first argument.

    Without a terminal and a token, `pulumi whoami` cannot begin a login. None if it fails.
    """
    variables = {**os.environ, "PULUMI_CREDENTIALS_PATH": folder, "PULUMI_HOME": home}
    for name in ("PULUMI_ACCESS_TOKEN", "PULUMI_BACKEND_URL", "PULUMI_CONSOLE_DOMAIN"):
        variables.pop(name, None)
    with ignoring(OSError, subprocess.SubprocessError, ValueError, KeyError, TypeError):
        answer = children.run(
            ["pulumi", "whoami", "--json", "--non-interactive"],
            stdin=subprocess.DEVNULL,
            capture_output=True,
            check=True,
            timeout=_SECONDS,
            cwd=start,
            env=variables | {"PWD": str(start)},
        )
        # For Pulumi Cloud, the answer is the address of the console instead of the backend's.
        return re.sub(r"^(https?://)app\.([^/]*).*", r"\1api.\2", json.loads(answer.stdout)["url"])
    return None


def backend_url(
    settings: Mapping[str, object], environment: Mapping[str, str], start: Path | None = None
) -> str:
    """Return the backend that Pulumi uses with a project file's settings; empty if none is set."""
    declared = settings.get("backend")
    url = environment.get("PULUMI_BACKEND_URL") or (
        declared.get("url") if isinstance(declared, dict) else ""
    )
    return str(url or read_login_backend(environment, start))


def _root(url: str, start: Path) -> Path | None:
    if not url.startswith("file://"):
        return None
    path, _, query = url.removeprefix("file://").partition("?")
    path = unquote(path)
    directory = _home() / path[2:] if path.startswith("~") else start / path
    prefix = parse_qs(query).get("prefix", [""])[0]
    return Path(os.path.normpath(f"{directory}/{prefix}.pulumi"))


def _home() -> Path:
    """Return the home directory as Pulumi finds it: HOME counts only for a user without entry."""
    with ignoring(KeyError):
        return Path(pwd.getpwuid(os.getuid()).pw_dir)
    return Path(os.environ.get("HOME", "/"))
