"""Acting as root on restored data, in a temporary etcd that no client can reach."""

from __future__ import annotations

import contextlib
import secrets
import time
from typing import TYPE_CHECKING

from etcd_component.agent.etcd.client import EtcdClient
from etcd_component.agent.etcd.session import Session
from etcd_component.agent.member.process.scratch_etcd import (
    LOOPBACK,
    NotRestorable,
    ScratchEtcd,
    chown_to_etcd,
    serve,
)
from etcd_component.agent.system.process import run
from etcd_component.agent.system.waits import attempts
from etcd_component.etcd_api.connection import Connection, client_context
from etcd_component.etcd_api.errors import ApiError
from etcd_component.shared.io import files
from etcd_component.shared.io.output import doing

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping
    from pathlib import Path

    from etcd_component.agent.etcd.session import Credentials
    from etcd_component.agent.runtime.instance import Instance
    from etcd_component.agent.system.waits import Waits

_PAUSE = 0.1
_NO_ROOT = "user name not found"
"""The error of etcd 3.5 to 3.7 if the data has no user root.

Authentication was off in such a backup, and `pulumi up` creates root later.
"""
_WORK = "root"
"""The directory beside the restored `member` with the certificate and etcd's log."""
_FOR_EDITS = (
    *("--heartbeat-interval=10", "--election-timeout=100"),
    *("--quota-backend-bytes=-1", "--max-txn-ops=100000", "--max-request-bytes=67108864"),
)
"""Flags with which etcd elects itself at once, and has no quota or tight request limits.

The temporary etcd must accept every value that the real member has accepted.
"""


def save_certificate(data: Path, root: Mapping[str, str]) -> None:
    """Save a TLS certificate and key for the temporary etcd beside the restored `data`.

    `root` has them as `certificate` and `key`. No other etcd trusts this certificate.
    `open_session` and `set_password` use it.
    """
    work = data / _WORK
    files.discard(work)
    files.make_directory(work, files.PRIVATE)
    parts = {"ca.crt": "certificate", "server.crt": "certificate", "server.key": "key"}
    for name, part in parts.items():
        files.atomic_write(work / name, root[part], 0o600)
    chown_to_etcd(work)


@contextlib.contextmanager
def open_session(
    instance: Instance, data: Path, credentials: Credentials, waits: Waits
) -> Iterator[Session]:
    """Run a temporary etcd on the restored `data`, and yield a session of root.

    The data must already have root's password. Raises NotRestorable, Refusal.
    """
    work, program = data / _WORK, instance.paths.current / "bin" / "etcd"
    tls = (
        *("--cert-file", str(work / "server.crt"), "--key-file", str(work / "server.key")),
        *("--trusted-ca-file", str(work / "ca.crt")),
    )
    with serve(program, data, instance.name, work, *tls, *_FOR_EDITS) as etcd:
        opened, url = (
            Session(EtcdClient(work), credentials, waits),
            f"https://{LOOPBACK}:{etcd.port}",
        )
        with contextlib.closing(opened.client.connection(url)):
            end = time.monotonic() + waits.start
            _retry(etcd, end, lambda: opened.log_in(url), "root cannot log in")
            yield opened


def set_password(programs: Path, data: Path, name: str, password: str, seconds: float) -> None:
    """Set root's password in `data`, which belongs to the stopped member `name`.

    Without a token, etcd takes the common name of a client's certificate for the user, so the
    former password need not be known. Raises NotRestorable.
    """
    doing("setting root's password in the restored data")
    work = data / _WORK
    certificate, key = work / "server.crt", work / "server.key"
    tls = ("--cert-file", str(certificate), "--key-file", str(key))
    trust = ("--trusted-ca-file", str(certificate), "--client-cert-auth")
    # etcdctl reads a password only up to its first blank, and the gateway does not accept a
    # certificate as a login. So etcdctl sets a temporary password without blanks, which is then
    # used to set the real one through the gateway.
    first, end = secrets.token_urlsafe(), time.monotonic() + seconds
    with serve(programs / "etcd", data, name, work, *tls, *trust) as etcd:
        url = f"https://{LOOPBACK}:{etcd.port}"
        etcdctl = programs / "etcdctl"
        if not _retry(
            etcd, end, lambda: _set_password_with_etcdctl(etcdctl, url, certificate, key, first)
        ):
            return
    with serve(programs / "etcd", data, name, work, *tls) as etcd:
        context = client_context(certificate, certificate, key)
        connection = Connection(f"https://{LOOPBACK}:{etcd.port}", context)
        _retry(etcd, end, lambda: _change_password(connection, first, password))


def _retry(
    etcd: ScratchEtcd,
    end: float,
    attempt: Callable[[], object],
    problem: str = "root's password cannot be set",
) -> object:
    """Return the result of the first attempt that raises no ApiError.

    Raises NotRestorable at the monotonic time `end`.
    """
    for _ in attempts(end - time.monotonic(), _PAUSE):
        try:
            return attempt()
        except ApiError as error:  # noqa: PERF203
            etcd.require_running()
            reason = str(error) or type(error).__name__
    raise NotRestorable(f"{problem}: {reason}")


def _set_password_with_etcdctl(
    etcdctl: Path, url: str, certificate: Path, key: Path, password: str
) -> bool:
    """Set root's password with etcdctl. Return False if there is no root. Raises ApiError."""
    done = run(
        *(str(etcdctl), "--endpoints", url, "--cacert", str(certificate)),
        *("--cert", str(certificate), "--key", str(key)),
        *("user", "passwd", "root", "--interactive=false"),
        stdin=password.encode(),
    )
    if not done.ok and _NO_ROOT not in done.err:
        raise ApiError(done.err.strip()[-500:])
    return done.ok


def _change_password(connection: Connection, present: str, wanted: str) -> None:
    token = connection.log_in({"name": "root", "password": present})
    connection.call("auth/user/changepw", {"name": "root", "password": wanted}, token)
