"""Runs commands on machines, with the system's `ssh`."""

import tempfile
from collections.abc import Callable, Iterable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import BinaryIO, TypeVar

from etcd_component.ssh import Login, client

_Item = TypeVar("_Item")
_Result = TypeVar("_Result")
_MAX_PARALLEL = 8
"""By default sshd refuses some logins when more than ten are not authenticated yet."""


def run(login: Login, line: str, stdin: bytes | BinaryIO, seconds: float) -> tuple[int, str, str]:
    """Exit status, stdout and stderr of a command line. Raises InspectionError."""
    # Private keys are written here; only the owner can read the directory.
    with tempfile.TemporaryDirectory(prefix="etcd-cluster-") as directory:
        ssh_client = client.prepare(login, Path(directory, "ssh"))
        return client.run_command(ssh_client, line, stdin, seconds)


def in_parallel(function: Callable[[_Item], _Result], items: Iterable[_Item]) -> list[_Result]:
    """The results, in the order of the items."""
    with ThreadPoolExecutor(_MAX_PARALLEL) as pool:
        return list(pool.map(function, items))
