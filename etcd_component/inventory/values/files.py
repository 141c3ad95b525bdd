"""Readers of paths, on nodes and on the machine that runs Pulumi."""

import re
from pathlib import PurePosixPath
from typing import Any, Final

from etcd_component.inventory.values import (
    format_value,
    require_short,
    text,
)
from etcd_component.model.errors import InvalidValue


def path(value: Any) -> str:
    """Read a path on the machine that runs Pulumi."""
    path_ = text(value)
    if not path_.isprintable():
        raise InvalidValue(
            f"{format_value(path_)} has non-printable characters", "correct the path"
        )
    return path_


def node_path(value: Any, fix: str = "write the path from / on") -> str:
    """Read an absolute path on a node, without characters that need quoting."""
    path_ = require_short(text(value))
    if not path_.startswith("/"):
        raise InvalidValue(f"{format_value(path_)} is not an absolute path", fix)
    if not re.fullmatch(r"[A-Za-z0-9._/-]+", path_) or ".." in path_.split("/"):
        raise InvalidValue(
            f"{format_value(path_)} contains .. or characters other than letters, digits and . _ -",
            fix,
        )
    return "/" + "/".join(PurePosixPath(path_).parts[1:])


def data_dir(value: Any) -> str:
    """Read the absolute path of a data directory on a node.

    Shared and system directories are refused, because the directory may be deleted with its
    instance.
    """
    fix = "use a separate directory, such as /data/etcd or /var/lib/etcd"
    path_ = node_path(value, fix)
    parts = PurePosixPath(path_).parts[1:]
    if len(parts) < 2 or parts in _SHARED:  # noqa: PLR2004
        problem = f"{format_value(path_)} is used by other programs, but would be deleted with etcd"
        raise InvalidValue(problem, fix)
    if parts[0] in _SYSTEM or parts[:2] in _TEMPORARY:
        problem = f"{format_value(path_)} is a system directory, or is emptied at a reboot"
        raise InvalidValue(problem, fix)
    return path_


_SYSTEM: Final = frozenset(
    [
        "bin",
        "boot",
        "dev",
        "etc",
        "lib",
        "lib32",
        "lib64",
        "libx32",
        "lost+found",
        "proc",
        "root",
        "run",
        "sbin",
        "sys",
        "tmp",
        "usr",
    ]
)
_TEMPORARY: Final = frozenset({("var", "tmp"), ("var", "run"), ("var", "lock")})
_SHARED: Final = frozenset(
    ("var", name) for name in ["lib", "log", "cache", "spool", "opt", "local", "mail"]
)
