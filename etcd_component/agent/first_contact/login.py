"""Check that SFTP works, and create the upload directory."""

from __future__ import annotations

import contextlib
import os
import re
import stat
import subprocess
import sys
from pathlib import Path

_DIRECTORY = ".etcd-node"
_CONFIG = Path("/etc/ssh/sshd_config")
_LINE = "`Subsystem sftp internal-sftp`"
_AGAIN = "No changes were made; fix that and run `pulumi up` again"


def main(program: str) -> None:
    """Run the checks. The last line of output confirms success."""
    home, login = Path.cwd(), int(os.environ.get("SUDO_UID") or 0)
    path = home / _DIRECTORY
    if fault := _sftp_fault():
        sys.exit(
            f"{program}: sftp is needed to upload {program}, but {fault}. Reload sshd only if"
            f" `sshd -t` passes. {_AGAIN}"
        )
    if (mode := home.stat().st_mode) & stat.S_IWOTH:
        # Other programs need a directory such as /tmp as it is.
        fix = "give the login its own home" if mode & stat.S_ISVTX else f"run `chmod o-w {home}`"
        sys.exit(
            f"{program}: every user can write to {home}, where {program} is uploaded: {fix}, or"
            f" use another login. {_AGAIN}"
        )
    try:
        with contextlib.suppress(FileExistsError):
            path.mkdir(0o700)
        directory = os.open(path, os.O_RDONLY | os.O_DIRECTORY | os.O_NOFOLLOW)
        if os.fstat(directory).st_uid not in {0, login}:
            sys.exit(
                f"{program}: {path} belongs neither to root nor to the login: delete it. {_AGAIN}"
            )
        os.fchown(directory, login, -1)
        os.fchmod(directory, 0o700)
    except OSError as error:
        sys.exit(f"{program}: the directory {path} cannot be created ({error.strerror}). {_AGAIN}")
    print(f"Python {sys.version.split()[0]} is here [{program} login done]")


def _sftp_fault() -> str:
    """Why sshd has no SFTP, and the fix; empty if it has, or if its settings are unknown."""
    try:
        done = subprocess.run(["sshd", "-T"], capture_output=True, errors="replace", check=False)
    except OSError:
        return ""
    # Keywords are lower-case only before OpenSSH 10.5.
    server = re.search(r"(?im)^subsystem\s+sftp\s+(\S+)", done.stdout)
    if server:
        # Anything but a plain path is built in, or is for the login shell to find.
        if not re.fullmatch(r"/[\w./-]+", server[1]) or os.access(server[1], os.X_OK):
            return ""
        return (
            f"the SFTP server {server[1]} is not installed: install it, or replace the line that"
            f" names it in {_file_with_sftp(_CONFIG) or _CONFIG.name} with {_LINE}. With a second"
            " line, sshd may not start"
        )
    if done.returncode or not re.search(r"(?im)^port\s", done.stdout):
        return ""
    # SUSE's file is in /usr/etc, and a new one would replace it. A last line may be in a `Match`.
    file = _CONFIG if _CONFIG.exists() else f"{_CONFIG}.d/sftp.conf"
    return f"sshd has no SFTP subsystem: add {_LINE} as the first line of {file}"


def _file_with_sftp(file: Path) -> str:
    """The file that defines the subsystem: this one or one that it includes; empty if none does."""
    text = file.read_text(encoding="utf-8", errors="replace") if file.is_file() else ""
    for included in re.findall(r"(?im)^\s*(?:subsystem[\s=]+sftp\s|include\s+(.+))", text):
        if not included:
            return str(file)
        for pattern in included.replace('"', "").split():
            for each in sorted(Path("/").glob(str(_CONFIG.parent / pattern)[1:])):
                if found := _file_with_sftp(each):
                    return found
    return ""


if __name__ == "__main__":
    main(sys.argv[1])
