"""Run the uploaded or the installed agent, to claim or uninstall the machine."""

from __future__ import annotations

import contextlib
import hashlib
import os
import re
import runpy
import subprocess
import sys
from pathlib import Path

_INSTALLED = Path("/usr/local/sbin")
_COUNTERS = r"(-repair-\d+)?(-restore-\d+)?"


def main(program: str, step: str, *arguments: str) -> None:
    """Run `claim` with FILE SHA-256 OPTIONS..., or `uninstall` with FILE CLAIM OPTIONS..."""
    (_claim if step == "claim" else _uninstall)(program, *arguments)


def _claim(program: str, path: str, sha256: str, *options: str) -> None:
    """Claim the machine with the uploaded agent."""
    whole, again = Path.cwd() / path, _again(program, options)
    try:
        with os.fdopen(os.open(whole, os.O_RDONLY | os.O_NOFOLLOW), "rb") as sent:
            is_sent = hashlib.sha256(sent.read()).hexdigest() == sha256
    except PermissionError:
        sys.exit(f"{program}: {whole} is closed to root, as on NFS: use a login with a local home")
    except OSError as error:
        sys.exit(
            f"{program}: {whole} cannot be read ({error.strerror}). If it was deleted, or lost in"
            f" a power cut, {again}. If SFTP starts in another directory, as in a chroot,"
            f" first let it start in {Path.cwd()}"
        )
    if not is_sent:
        sys.exit(f"{program}: {whole} has a wrong checksum, as after a power cut: {again}")
    # Stay in this process, which has imported much of what the agent needs.
    sys.argv[1:] = ["claim", *options]
    runpy.run_path(str(whole), run_name="__main__")


def _again(program: str, options: tuple[str, ...]) -> str:
    # This script is sent alone, without the package `advice`.
    has_arguments = "--terms" in options
    if program == "etcd-monitor":
        monitor = "the Monitor" if has_arguments else "etcd_monitor"
        return f"delete {monitor}, run `pulumi up`, and add it again"
    return f"raise {_repair(has_arguments)} and run `pulumi up` again"


def _repair(has_arguments: bool) -> str:
    return "`repair` on the node" if has_arguments else "etcd_repair on the host"


def _uninstall(program: str, path: str, claim: str, *options: str) -> None:
    """Uninstall with the installed agent, or with the uploaded one if there is none."""
    sent = Path.cwd() / path
    programs = [path for path in (_INSTALLED / program, sent) if os.access(path, os.R_OK)]
    if programs:
        argv = [sys.executable, "-ISXutf8", str(programs[0]), "uninstall", *options]
        done = subprocess.run(argv, check=False)
        if done.returncode != 0:
            sys.exit(done.returncode)
    elif Path(claim).exists():
        repair = _repair(b"\nterms=" in Path(claim).read_bytes())
        sys.exit(
            f"{program}: this machine is claimed ({claim}), but {program}, which is needed to"
            f" uninstall it, is missing. Nothing was removed. Raise {repair} and run `pulumi up`"
            " first"
        )
    else:
        print(f"there is nothing on this machine [{program} uninstall done]")
    with contextlib.suppress(OSError):
        for upload in [each for each in sent.parent.iterdir() if _is_upload(each, sent)]:
            upload.unlink()
        sent.parent.rmdir()


def _is_upload(path: Path, sent: Path) -> bool:
    """Return whether `path` is `sent`, or an upload for other counters or a former address."""
    stem = re.sub(rf"(-\d+)?{_COUNTERS}$", "", sent.name)
    # A longer number in the place of the rejoin counter is rather the date of somebody's copy.
    end = r"(-\d{1,3})?" + _COUNTERS
    if path == sent or re.fullmatch(re.escape(stem) + end, path.name):
        return True
    moved = re.escape(stem.rpartition("-")[0]) + r"-(\d+\.[\d.]+|[\da-f]*:[\da-f:]+)" + end
    # A newer file is for the claim that follows, or is still arriving.
    is_older = sent.exists() and path.lstat().st_mtime < sent.stat().st_mtime
    return is_older and bool(re.fullmatch(rf"{moved}|\.upload-\w{{6}}", path.name))


if __name__ == "__main__":
    main(*sys.argv[1:])
