"""Keeping logins valid through a restore, which brings back the backup's users and passwords.

A scope is the key prefix of one Patroni cluster. While a client's login is being replaced (a
credential rotation), its former user is on "hold" and must stay valid, and it may log in as a
temporary "interim user".
"""

from __future__ import annotations

import base64
import secrets
from typing import TYPE_CHECKING

from etcd_component.agent.etcd import accounts
from etcd_component.etcd_api.auth import ROOT
from etcd_component.etcd_api.errors import AlreadyExists, NotFound
from etcd_component.shared.access.hold import Hold, interim_users
from etcd_component.shared.io.output import Refusal, warn
from etcd_component.shared.restore.login import EtcdLogin, writers

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable
    from pathlib import Path

    from etcd_component.agent.etcd.session import Session


def select_needed(
    logins: Collection[EtcdLogin], prefixes: Collection[str], hold: Hold
) -> list[EtcdLogin]:
    """Return the logins that must survive the restore.

    These are the users on hold, and all other users, declared or not, that may write to a scope in
    `prefixes`.
    """
    held = [login for login in logins if hold.keeps_user(login.name)]
    # Patroni uses etcd's HTTP gateway, which accepts only a login with a password.
    others = (login for login in logins if login.secret and login not in held)
    return [*held, *writers(others, prefixes)]


def former_interim_users(database: Path, hold: Hold) -> list[str]:
    """Return the interim users of finished rotations in a backup. Raises Damaged, OSError."""
    return [name for name in interim_users(accounts.users(database)) if not hold.keeps_user(name)]


def read_all(database: Path) -> list[EtcdLogin]:
    """Return all users of a database except root. Raises Damaged, OSError."""
    granted, hashes = read_roles(database), accounts.password_hashes(database)
    return [
        EtcdLogin(
            name,
            {"hashedPassword": base64.b64encode(hashes[name]).decode()} if hashes.get(name) else {},
            {role: granted.get(role, []) for role in held},
        )
        for name, held in accounts.users(database).items()
        if name != ROOT
    ]


def read_roles(database: Path) -> dict[str, list[dict[str, str]]]:
    """Return each role's permissions, as etcd's API takes them. Raises Damaged, OSError."""
    return {
        name: [each.as_json() for each in granted]
        for name, granted in accounts.roles(database).items()
    }


def admit(session: Session, logins: Iterable[EtcdLogin]) -> None:
    """Set the passwords and grant the roles. Raises Refusal.

    Surplus roles and permissions are not revoked here; `removed_access.py` and `declare` do that.
    """
    for login in logins:
        if login.secret:
            _set_password(session, login)
        else:
            account = {"name": login.name, "options": {"no_password": True}}
            session.call_with_retries("auth/user/add", account, AlreadyExists)
        for role, permissions in login.roles.items():
            session.call_with_retries("auth/role/add", {"name": role}, AlreadyExists)
            for permission in permissions:
                session.call_with_retries("auth/role/grant", {"name": role, "perm": permission})
            session.call_with_retries("auth/user/grant", {"user": login.name, "role": role})


def _set_password(session: Session, login: EtcdLogin) -> None:
    user = {"name": login.name}
    if session.call_with_retries("auth/user/get", user, NotFound) is None:
        # etcd accepts a password hash only for an existing user, so create the user with a random
        # password first.
        first = {**user, "password": secrets.token_urlsafe()}
        session.call_with_retries("auth/user/add", first, AlreadyExists)
    session.call_with_retries("auth/user/changepw", {**user, **login.secret})


def admit_or_warn(session: Session, name: str, login: EtcdLogin) -> None:
    """Write a current login into the restored data of member `name`, and warn if etcd refuses it.

    The login may come from damaged data, which must not block the restore that replaces it.
    """
    try:
        admit(session, [login])
    except Refusal:
        warn(
            f"{name}: etcd refuses the current password or roles of the user {login.name}, so they"
            " may be those of the restored data. If Patroni logs in as that user, check its log",
            is_urgent=True,
        )
