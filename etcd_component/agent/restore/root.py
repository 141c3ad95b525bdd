"""Root's password in restored data: it becomes that of the stack, whatever it was before."""

from __future__ import annotations

import secrets
import time
from typing import TYPE_CHECKING

from etcd_component.agent.member.scratch_etcd import (
    LOOPBACK,
    NotRestorable,
    ScratchEtcd,
    chown_to_etcd,
    serving,
)
from etcd_component.agent.system.process import run
from etcd_component.agent.system.waits import attempts
from etcd_component.etcd_api.connection import Connection, client_context
from etcd_component.etcd_api.errors import ApiError
from etcd_component.shared.io import files
from etcd_component.shared.io.output import doing

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping
    from pathlib import Path

_PAUSE = 0.1
_NO_ROOT = "user name not found"
"""Of etcd 3.5 to 3.7. Authentication was off then, and `pulumi up` creates root."""


def set_password(
    programs: Path, data: Path, name: str, root: Mapping[str, str], work: Path, seconds: float
) -> None:
    """Change it in `data`, those of a member `name` that does not run. Raises NotRestorable.

    Without a token, etcd takes the common name of a client's certificate for the user. So it is
    started once, alone, with a certificate that no other etcd trusts: `root` has the `certificate`,
    its `key` and the new `password`. `work` is a directory to use.
    """
    doing("setting root's password in the restored data")
    work.mkdir(mode=0o700)
    certificate, key = work / "root.crt", work / "root.key"
    for path, content in ((certificate, root["certificate"]), (key, root["key"])):
        files.atomic_write(path, content, 0o600)
    chown_to_etcd(work)
    tls = ("--cert-file", str(certificate), "--key-file", str(key))
    trust = ("--trusted-ca-file", str(certificate), "--client-cert-auth")
    # Etcdctl reads a password up to its first blank, and the gateway takes no certificate for a
    # user. So etcdctl sets one without blanks, with which the gateway sets the wanted one.
    first, end = secrets.token_urlsafe(), time.monotonic() + seconds
    with serving(programs / "etcd", data, name, work, *tls, *trust) as etcd:
        url = f"https://{LOOPBACK}:{etcd.port}"
        etcdctl = programs / "etcdctl"
        if not _retry(etcd, end, lambda: _has_root(etcdctl, url, certificate, key, first)):
            return
    with serving(programs / "etcd", data, name, work, *tls) as etcd:
        context = client_context(certificate, certificate, key)
        connection = Connection(f"https://{LOOPBACK}:{etcd.port}", context)
        _retry(etcd, end, lambda: _change(connection, first, root["password"]))


def _retry(etcd: ScratchEtcd, end: float, attempt: Callable[[], object]) -> object:
    """The result of the first attempt that raises no ApiError. Raises NotRestorable at `end`."""
    for _ in attempts(end - time.monotonic(), _PAUSE):
        try:
            return attempt()
        except ApiError as error:  # noqa: PERF203
            etcd.require_running()
            reason = str(error) or type(error).__name__
    raise NotRestorable(f"root's password cannot be set: {reason}")


def _has_root(etcdctl: Path, url: str, certificate: Path, key: Path, password: str) -> bool:
    """Give root a password, if there is a root. Raises ApiError."""
    done = run(
        *(str(etcdctl), "--endpoints", url, "--cacert", str(certificate)),
        *("--cert", str(certificate), "--key", str(key)),
        *("user", "passwd", "root", "--interactive=false"),
        stdin=password.encode(),
    )
    if not done.ok and _NO_ROOT not in done.err:
        raise ApiError(done.err.strip()[-500:])
    return done.ok


def _change(connection: Connection, present: str, wanted: str) -> None:
    token = connection.log_in({"name": "root", "password": present})
    connection.call("auth/user/changepw", {"name": "root", "password": wanted}, token)
