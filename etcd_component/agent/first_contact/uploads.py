"""Print as JSON what keeps files from being uploaded to the login's home. Changes nothing."""

from __future__ import annotations

import contextlib
import json
import os
import pwd
import re
import shlex
import subprocess
import sys
from pathlib import Path

_DIRECTORY = ".etcd-node"
_CONFIG = Path("/etc/ssh/sshd_config")
_LINE = "`Subsystem sftp internal-sftp`"
_START_FILES = {
    "bash": "~/.bashrc /etc/bash.bashrc /etc/bashrc",
    "zsh": "~/.zshenv /etc/zshenv /etc/zsh/zshenv",
    "csh": "~/.tcshrc ~/.cshrc /etc/csh.cshrc",
    "fish": "~/.config/fish/config.fish /etc/fish/config.fish",
}
"""What each shell reads before a command of sshd, by the end of its name."""
_SSHRC = "/etc/ssh/sshrc"
_INCLUDED = (
    "~/.bash_aliases ~/.bashrc.d/* ~/.config/fish/conf.d/* /etc/fish/conf.d/* /etc/profile.d/*"
)
"""What those files commonly read in turn."""


def main(private: str, archive: str) -> None:
    """Print the faults, given the bytes to upload. Stdin has what the login prints, as JSON."""
    login = pwd.getpwuid(int(os.environ.get("SUDO_UID") or 0))
    home, cure = _home_fault(login, int(private), int(archive))
    source = _source(login, json.load(sys.stdin))
    print(json.dumps({"home": home, "cure": cure, "sftp": _sftp_fault(), "source": source}))


def _home_fault(login: pwd.struct_passwd, private: int, archive: int) -> tuple[str, str]:
    """Return why files cannot be uploaded to the home, and any fix; empty if they can."""
    home = Path.cwd()
    named = f"{home}, the home of {login.pw_name},"
    # Root needs no write access to the home once its directory is there.
    used = home / _DIRECTORY if os.access(f"{_DIRECTORY}/", os.F_OK) and not archive else home
    with contextlib.suppress(OSError):
        disk = os.statvfs(used)
        if disk.f_flag & os.ST_RDONLY:
            return f"{named} is on a read-only file system", "mount it for writing"
        if disk.f_files and not disk.f_favail:
            cure = f"delete files there (`df -i {shlex.quote(str(home))}` shows them)"
            return f"{named} has no free inodes", cure
        free = (disk.f_bavail if login.pw_uid else disk.f_bfree) * disk.f_frsize
        if disk.f_blocks and free < private + archive:
            return f"{named} is full", f"free {((private + archive - free) >> 20) + 1} MiB there"
    if not os.access(used, os.R_OK | os.W_OK | os.X_OK):
        return f"{named} is closed to root, as on NFS with root_squash", ""
    if archive and not _can_write(login, home):
        # sshd starts in / if it cannot enter the home.
        problem = f"{login.pw_dir}, the home of {login.pw_name}, is missing or not writable"
        return problem, f"make it a directory that {login.pw_name} owns and can write to"
    return "", ""


def _can_write(login: pwd.struct_passwd, directory: Path) -> bool:
    if login.pw_uid == os.getuid():
        return True
    done = subprocess.run(
        ["test", "-w", str(directory)],
        user=login.pw_uid,
        group=login.pw_gid,
        extra_groups=os.getgrouplist(login.pw_name, login.pw_gid),
        check=False,
    )
    return done.returncode == 0


def _source(login: pwd.struct_passwd, printed: str) -> str:
    """Return the lines of start files with the printed text, or the files that may print it."""
    own = [files for shell, files in _START_FILES.items() if login.pw_shell.endswith(shell)]
    first = _texts(login, " ".join([*own, _SSHRC]))
    places = [
        f"line {number} of {file}"
        for file, text in ({**first, **_texts(login, _INCLUDED)} if printed else {}).items()
        for number, line in enumerate(text.split("\n"), 1)
        if re.match(rf"[^#]*(?<!\w){re.escape(printed)}(?!\w)", line)
    ]
    return " or ".join(places[:3] or [*first, f"another start file of {login.pw_shell}"])


def _texts(login: pwd.struct_passwd, patterns: str) -> dict[str, str]:
    texts = {}
    for pattern in patterns.split():
        path = Path(pattern.replace("~", login.pw_dir))
        with contextlib.suppress(OSError):
            for file in filter(Path.is_file, sorted(path.parent.glob(path.name))):
                texts[str(file)] = file.read_text(encoding="utf-8", errors="replace")
    return texts


def _sftp_fault() -> str:
    """Return why sshd has no SFTP, with the fix; empty if it has, or if that is unknown."""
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
    """Return the file that defines the subsystem, following includes; empty if none does."""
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
    os.environ["PATH"] += ":/usr/local/sbin:/usr/sbin:/sbin"
    main(*sys.argv[1:])
