"""The commands that replace a client's password without a moment in which it cannot log in.

etcd has one password for each user. So while the password of its own user changes, the client logs
in as a temporary "interim user", which has the new password already. Standard input has root's
logins, followed by the clients' new logins.
"""

from __future__ import annotations

import itertools
from typing import TYPE_CHECKING

from etcd_component.agent.decide import access as decide
from etcd_component.agent.etcd.session import Session
from etcd_component.agent.rbac.access import list_users_and_roles
from etcd_component.agent.rbac.roles_and_users import (
    accepts_login,
    apply_steps,
    log_in,
    remove_role,
    set_user,
    validate_name,
)
from etcd_component.etcd_api.errors import NotFound
from etcd_component.shared.access.hold import interim_user, interim_users, lasting_user
from etcd_component.shared.io.output import print_json, refuse, say

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from etcd_component.agent.rbac.options import AccountOptions, RetireOptions
    from etcd_component.agent.runtime.frame import Run


def print_outdated_users(run: Run[AccountOptions]) -> None:
    """Print the users whose new password is not verified to be set. Raises Refusal."""
    session = _session(run)
    # etcd checks no password while authentication is off, so every user then counts as outdated.
    names = [
        login["name"]
        for login in session.credentials.others
        if not (session.token and accepts_login(session, login))
    ]
    print_json({"outdated": names})


def admit_interim(run: Run[AccountOptions]) -> None:
    """Create an interim user with the same roles for each user, and print the names.

    Raises Refusal.
    """
    session = _session(run)
    present, names = list_users_and_roles(session).users, {}
    for login in session.credentials.others:
        user = login["name"]
        names[user] = _interim_name(session, login, present)
        set_user(session, {**login, "name": names[user]}, _roles(session, user))
    print_json({"interim": names})


def retire(run: Run[RetireOptions]) -> None:
    """End a rotation: set the new passwords, then delete the given users and roles.

    They are deleted even if they are on hold, which protects them from other commands during the
    rotation. Raises Refusal.
    """
    options = run.options
    users = [validate_name("user", name) for name in options.users]
    roles = [validate_name("role", name) for name in options.roles]
    session = _session(run)
    for login in session.credentials.others:
        set_user(session, login, _roles(session, login["name"]))
    interim = interim_users(list_users_and_roles(session).users)
    users += (name for name in interim if lasting_user(name) in options.interims)
    apply_steps(session, map(decide.drop_user, users))
    for name in roles:
        remove_role(session, name)
    say("the former logins are retired")


def _session(run: Run[AccountOptions]) -> Session:
    session = Session.from_run(run)
    log_in(run, session)
    return session


def _interim_name(session: Session, login: Mapping[str, str], present: Sequence[str]) -> str:
    """Return the first name for an interim user that is free or has the new password.

    The interim users of earlier password changes are skipped, because the client's machines may
    still use their passwords.
    """
    names = (interim_user(login["name"], number) for number in itertools.count(1))
    return next(
        name
        for name in names
        if name not in present
        or not session.token
        or accepts_login(session, {**login, "name": name})
    )


def _roles(session: Session, user: str) -> Sequence[str]:
    answer = session.call_with_retries("auth/user/get", {"name": user}, NotFound)
    if answer is None:
        refuse(f"etcd has no user {user}; `etcd-cluster status` says how to repair that")
    return answer.get("roles") or ()
