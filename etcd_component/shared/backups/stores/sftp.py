"""Backups on an SFTP server, by means of OpenSSH's client.

The account needs no shell. The client runs in the C locale, because its list of files and its error
messages are parsed.
"""

from __future__ import annotations

import contextlib
import re
import secrets
import shutil
import time
from dataclasses import dataclass, field
from pathlib import Path
from typing import TYPE_CHECKING

from etcd_component.shared.backups import stores
from etcd_component.shared.backups.stores import ABANDONED, AlreadyThere, LocalError, StoreError
from etcd_component.shared.backups.stores.sftp_session import Ended, SftpSession
from etcd_component.shared.io import local_faults
from etcd_component.shared.machine import scratch

if TYPE_CHECKING:
    from collections.abc import Callable

_PART = ".part"
_HOST = "backups"
"""The server's alias in the list of known hosts."""
_FILE = re.compile(r"-.* (?P<size>\d+) +[A-Z][a-z]{2} +\d+ +[\d:]+ (?P<name>[A-Za-z0-9.-]+)")
"""A line of `ls -ln`: a plain file with a plain name. Some versions show names of users."""
_OPTIONS = {
    "BatchMode": "yes",
    "ConnectTimeout": "10",
    "GlobalKnownHostsFile": "/dev/null",
    "HostKeyAlias": _HOST,
    "IdentitiesOnly": "yes",
    "IdentityAgent": "none",
    "LogLevel": "ERROR",
    "PreferredAuthentications": "publickey",
    # A connection that stalls is given up after a minute.
    "ServerAliveCountMax": "4",
    "ServerAliveInterval": "15",
    "StrictHostKeyChecking": "yes",
}


@dataclass(frozen=True)
class SftpStore:
    """A directory of the server. All operations share one login."""

    host: str
    user: str
    directory: str
    """The absolute path of the directory on the server that holds the backups."""
    private_key: str = field(repr=False)
    """The login's key, in OpenSSH's or PEM format, without a passphrase."""
    host_key: str
    """The server's public key as `TYPE BASE64`, or several such lines."""
    port: int = 22
    _session: SftpSession = field(
        default_factory=SftpSession, init=False, repr=False, compare=False
    )

    @property
    def where(self) -> str:
        """The directory and the host, for messages."""
        return f"{self.directory} on {self.host}, by SFTP"

    def files(self) -> dict[str, int]:
        """Return the names and sizes of all complete files; none if the directory is missing."""
        return {name: size for name, size in self._list_all().items() if not name.endswith(_PART)}

    def put(self, name: str, source: Path) -> None:
        """Upload to a temporary file, and rename that when it is complete."""
        if name in self._list_all():
            raise self._exists_error(name)
        # Put the upload's time into the name, by which `clean_up` finds abandoned uploads. The
        # file's modification time would come from the server's clock, which may differ.
        part = f"{name}.{time.time():.0f}.{secrets.token_hex(4)}{_PART}"
        folders = (*reversed(Path(self.directory).parents), Path(self.directory))
        try:
            self._run(
                *(f"-mkdir {_quote(str(folder))}" for folder in folders if folder.name),
                f"cd {_quote(self.directory)}",
                f"put -f {_quote(str(source))} {part}",
                # Without `-l`, the rename would overwrite an existing file.
                f"rename -l {part} {name}",
            )
        except StoreError as error:
            present = self._list_all()
            if part in present:
                self._run(f"cd {_quote(self.directory)}", f"rm {part}")
            if name in present:
                raise self._exists_error(name) from error
            raise

    def get(self, name: str, target: Path) -> None:
        """Download a file, and remove the partial file if the download fails."""
        with stores.open_download(target):
            if name not in self._list_all():
                raise StoreError(f"there is no {name} in {self.where}")
            fetch = f"get -f {name} {_quote(str(target))}"
            self._run(f"cd {_quote(self.directory)}", fetch, local=target)

    def remove(self, name: str) -> None:
        """Delete a file if it exists."""
        if name in self._list_all():
            self._run(f"cd {_quote(self.directory)}", f"rm {name}")

    def clean_up(self, is_own: Callable[[str], bool]) -> None:
        """Remove the temporary files of uploads that were interrupted."""
        for name in self._list_all():
            match = re.fullmatch(rf"(.+)\.(\d+)\.[0-9a-f]+{re.escape(_PART)}", name)
            if match and is_own(match[1]) and time.time() - int(match[2]) > ABANDONED:
                self.remove(name)

    def _list_all(self) -> dict[str, int]:
        """Return the names and sizes in bytes of all files, including temporary ones.

        Every operation calls this first, so a connection that has dropped is reopened here.
        """
        enter = f"cd {_quote(self.directory)}"
        if self._session.is_open:
            # The server may have closed an idle connection, so try a harmless command first. If
            # that fails, the session is closed, and the next command logs in again.
            with contextlib.suppress(StoreError):
                self._run(f"-{enter}")
        if any("No such file" in line for line in self._run(f"-{enter}")):
            return {}
        lines = self._run(enter, "ls -ln")
        matches = (_FILE.fullmatch(line.strip()) for line in lines)
        return {match["name"]: int(match["size"]) for match in matches if match}

    def _exists_error(self, name: str) -> AlreadyThere:
        return AlreadyThere(f"{name} exists already in {self.where}")

    def _run(self, *commands: str, local: Path | None = None) -> list[str]:
        """Run commands, logging in if needed, and return the client's output lines.

        The client exits at the first command that fails. `local` is the file that the commands
        write on this machine. Raises StoreError.
        """
        try:
            if not self._session.is_open:
                self._log_in()
            return self._session.run(commands)
        except Ended as ended:
            if local and (fault := _find_local_fault(str(ended), local)):
                raise LocalError(fault) from None
            raise self._explain_failure(str(ended)) from None
        except OSError as error:
            reason = local_faults.describe(error)
            raise LocalError(f"`sftp` cannot be started on this machine: {reason}") from None

    def _log_in(self) -> None:
        """Open the session. Raises Ended, StoreError, OSError.

        The private key is in a file only until the login has finished.
        """
        if shutil.which("sftp") is None:
            raise LocalError(
                "`sftp` is missing on this machine: install openssh-client (Debian, Ubuntu) or"
                " openssh-clients (Red Hat)"
            )
        with scratch.directory("etcd-backup-") as private:
            key, known = Path(private, "key"), Path(private, "known_hosts")
            _write(key, f"{self.private_key.strip()}\n")
            _write(known, "".join(f"{_HOST} {line}\n" for line in self.host_key.splitlines()))
            options = {**_OPTIONS, "IdentityFile": str(key), "UserKnownHostsFile": str(known)}
            flags = [f"-o{name}={value}" for name, value in options.items()]
            host = f"[{self.host}]" if ":" in self.host else self.host
            self._session.open(["-F/dev/null", *flags, f"-P{self.port}", f"{self.user}@{host}"])

    def _explain_failure(self, output: str) -> StoreError:
        """Return the error that explains the output of a client that has failed."""
        login = f"{self.user}@{self.host}"
        meanings = {
            "Host key verification failed": f"the host key of {self.host} is not in host_key",
            "Load key": "private_key is no private key that OpenSSH reads without a passphrase",
            "Permission denied (": f"{login} does not accept the private key: authorize it there",
        }
        for text, meaning in meanings.items():
            if text in output:
                return StoreError(meaning)
        lines = [line for line in output.splitlines() if line.strip(" .") != "Connection closed"]
        last = lines[-1].strip() if lines else "the connection was closed"
        hint = ". Its disk may be full" if last.endswith("Failure") else ""
        return StoreError(f"SFTP to {login} failed: {last}{hint}")


def _find_local_fault(output: str, file: Path) -> str:
    """Return why the client could not write a local file; "" if it has failed otherwise."""
    lines = (line for line in output.splitlines() if str(file) in line)
    return local_faults.find_in_output("`sftp`", 1, "\n".join(lines), file.parent)


def _write(path: Path, text: str) -> None:
    path.touch(0o600)
    path.write_text(text, encoding="utf-8")


def _quote(path: str) -> str:
    """Quote a path for an `sftp` command, which then takes it literally."""
    escaped = path.replace("\\", "\\\\").replace('"', '\\"')
    return f'"{escaped}"'


open_store = SftpStore
"""The store's constructor. The directory need not exist yet."""
