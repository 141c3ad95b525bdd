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
from etcd_component.agent.system import files
from etcd_component.agent.system.output import doing
from etcd_component.agent.system.process import run
from etcd_component.etcd_api.connection import Connection, client_context
from etcd_component.etcd_api.errors import ApiError, AuthNotEnabled

if TYPE_CHECKING:
    from collections.abc import Mapping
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
        if not _has_root(etcd, programs / "etcdctl", url, certificate, key, first, end):
            return
    with serving(programs / "etcd", data, name, work, *tls) as etcd:
        context = client_context(certificate, certificate, key)
        _change(etcd, Connection(f"https://{LOOPBACK}:{etcd.port}", context), first, root, end)


def _has_root(
    etcd: ScratchEtcd,
    etcdctl: Path,
    url: str,
    certificate: Path,
    key: Path,
    password: str,
    end: float,
) -> bool:
    """Give root a password, if there is a root. Raises NotRestorable."""
    while True:
        done = run(
            *(str(etcdctl), "--endpoints", url, "--cacert", str(certificate)),
            *("--cert", str(certificate), "--key", str(key)),
            *("user", "passwd", "root", "--interactive=false"),
            stdin=password.encode(),
        )
        if done.ok or _NO_ROOT in done.err:
            return done.ok
        etcd.require_running()
        if time.monotonic() > end:
            raise NotRestorable(f"root's password cannot be set: {done.err.strip()[-500:]}")
        time.sleep(_PAUSE)


def _change(
    etcd: ScratchEtcd, connection: Connection, present: str, root: Mapping[str, str], end: float
) -> None:
    login = {"name": "root", "password": present}
    wanted = {"name": "root", "password": root["password"]}
    while True:
        error = _fault(connection, login, wanted)
        if not error:
            return
        etcd.require_running()
        if time.monotonic() > end:
            raise NotRestorable(f"root's password cannot be set: {error}")
        time.sleep(_PAUSE)


def _fault(connection: Connection, login: Mapping[str, str], wanted: Mapping[str, str]) -> str:
    """Why the password cannot be set yet; empty if it was."""
    try:
        token = _log_in(connection, login)
        connection.call("auth/user/changepw", wanted, token)
    except ApiError as error:
        return str(error) or type(error).__name__
    return ""


def _log_in(connection: Connection, login: Mapping[str, str]) -> str:
    """A token; empty where authentication is off, and none is needed."""
    try:
        return str(connection.call("auth/authenticate", login).get("token") or "")
    except AuthNotEnabled:
        return ""
