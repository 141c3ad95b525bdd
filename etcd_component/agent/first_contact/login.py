"""Create the upload directory."""

from __future__ import annotations

import contextlib
import os
import shlex
import stat
import sys
from pathlib import Path

_DIRECTORY = ".etcd-node"
_AGAIN = "No changes were made; fix that and run `pulumi up` again"


def main(program: str) -> None:
    """Create the upload directory. The last line of output confirms success."""
    path = Path.cwd() / _DIRECTORY
    try:
        _create(program, path)
    except PermissionError:
        sys.exit(
            f"{program}: {path.parent} is closed to root, as on NFS with root_squash: log in as a"
            f" user who has sudo and a home on a local disk. {_AGAIN}"
        )
    except OSError as error:
        sys.exit(f"{program}: the directory {path} cannot be created ({error.strerror}). {_AGAIN}")
    print(f"Python {sys.version.split()[0]} is here [{program} login done]")


def _create(program: str, path: Path) -> None:
    home, login = path.parent, int(os.environ.get("SUDO_UID") or 0)
    if (mode := home.stat().st_mode) & stat.S_IWOTH:
        # Other programs need a directory such as /tmp as it is.
        chmod = f"run `chmod o-w {shlex.quote(str(home))}`"
        fix = "give the login its own home" if mode & stat.S_ISVTX else chmod
        sys.exit(
            f"{program}: every user can write to {home}, where {program} is uploaded: {fix}, or"
            f" use another login. {_AGAIN}"
        )
    with contextlib.suppress(FileExistsError):
        path.mkdir(0o700)
    directory = os.open(path, os.O_RDONLY | os.O_DIRECTORY | os.O_NOFOLLOW)
    if os.fstat(directory).st_uid not in {0, login}:
        sys.exit(f"{program}: {path} belongs neither to root nor to the login: delete it. {_AGAIN}")
    os.fchown(directory, login, -1)
    os.fchmod(directory, 0o700)


if __name__ == "__main__":
    main(sys.argv[1])
