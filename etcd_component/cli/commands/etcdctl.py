"""The command `etcdctl`: certificate files and shell variables for etcdctl on this machine."""

import hashlib
import os
import stat
import sys
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from etcd_component.cli import atomic_write, terminal
from etcd_component.cli.commands import outputs
from etcd_component.cli.project import require_cluster
from etcd_component.debug_log.errors import ignoring
from etcd_component.model.errors import ReportedError
from etcd_component.render.client_files import CA, CERTIFICATE, KEY, etcdctl_variables, shell_lines

PASSWORD = "ETCDCTL_PASSWORD"  # noqa: S105 - the variable's name
"""The variable for etcdctl's password, which avoids a prompt and a command-line argument."""


def run(stack: str, cluster: str | None) -> None:
    """Print the lines for a shell to evaluate. Raises ReportedError."""
    variables = prepare_variables(outputs.read_revealed(stack), stack, cluster)
    if sys.stdout.isatty():
        del variables[PASSWORD]
        which = f" --cluster {cluster}" if cluster else ""
        setup = os.environ.get("ETCD_SHELL_SETUP", "")
        terminal.say(
            "etcdctl: the password is not printed to a terminal. To set all variables, run:"
            f' {setup and f"{setup}; "}eval "$(etcd-cluster etcdctl {stack}{which})"'
        )
    terminal.verbatim(shell_lines(variables), end="")


def prepare_variables(values: Mapping[str, Any], stack: str, cluster: str | None) -> dict[str, str]:
    """Write the certificate files of a cluster, from the outputs; return etcdctl's variables.

    The files are in a directory that only the caller can enter, so no key is ever printed.
    `cluster` is required if the stack has several. Raises ReportedError.
    """
    clusters = sorted(values["client_urls"])
    require_cluster(stack, cluster, clusters)
    if cluster is None and len(clusters) > 1:
        raise ReportedError(
            f"the stack {stack} has the clusters {', '.join(clusters)}; choose one, such as"
            f" --cluster {clusters[0]}"
        )
    cluster = cluster or clusters[0]
    names = ("client_urls", "ca_cert", "client_cert", "client_key", "root_password")
    login = {name: values[name][cluster] for name in names}
    # Use the same directory at each call for a cluster, so that no old key files pile up.
    digest = hashlib.sha256(f"{stack}:{cluster}:{login['ca_cert']}".encode()).hexdigest()[:12]
    directory = _base_directory() / f"etcdctl-{digest}"
    try:
        _make_private(directory)
        atomic_write.write_files(
            directory,
            {KEY: login["client_key"], CERTIFICATE: login["client_cert"], CA: login["ca_cert"]},
        )
    except OSError as error:
        raise ReportedError(f"cannot write to {directory}: {error.strerror}") from None
    return etcdctl_variables(login["client_urls"], str(directory), "root", login["root_password"])


def _base_directory() -> Path:
    """Return the login session's runtime directory if it is this user's, or else ~/.cache.

    After `su` or `sudo`, XDG_RUNTIME_DIR may be the directory of another user.
    """
    session = Path(os.environ.get("XDG_RUNTIME_DIR", ""))
    with ignoring(OSError):
        status = session.stat()
        if session.is_absolute() and status.st_uid == os.geteuid() and not status.st_mode & 0o022:
            return session
    return Path.home() / ".cache"


def _make_private(directory: Path) -> None:
    directory.parent.mkdir(parents=True, exist_ok=True)
    directory.mkdir(mode=0o700, exist_ok=True)
    status = directory.lstat()
    if not stat.S_ISDIR(status.st_mode) or status.st_uid != os.geteuid():
        raise ReportedError(f"{directory} is not a directory of this user; remove it")
    directory.chmod(0o700)
