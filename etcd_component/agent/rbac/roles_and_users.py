"""Commands `declare`, `drop-role` and `drop-user`: manage roles and users in etcd."""

from __future__ import annotations

import time
from contextlib import contextmanager
from typing import TYPE_CHECKING

from etcd_component.agent.decide import access as decide
from etcd_component.agent.decide.permissions import desired, parse_permissions
from etcd_component.agent.etcd.client import Client
from etcd_component.agent.etcd.session import Credentials, Session
from etcd_component.agent.rbac.access import names_of_last_update, names_present
from etcd_component.agent.rbac.options import AccountOptions, DeclareOptions, check_name
from etcd_component.agent.runtime.instance import Instance
from etcd_component.agent.system.files import as_sections, atomic_write
from etcd_component.agent.system.output import Refusal, doing, refuse, say, warn
from etcd_component.agent.system.paths import Paths
from etcd_component.etcd_api.errors import (
    AlreadyExists,
    ApiError,
    NotFound,
    WrongPassword,
    may_pass,
)

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping, Sequence

    from etcd_component.agent.decide.access import Step
    from etcd_component.agent.decide.grant import Grant
    from etcd_component.agent.runtime.frame import Run


def declare(run: Run[DeclareOptions]) -> None:
    """Create or update all roles and users, and report or remove others. Raises Refusal.

    One command for all of them needs only one SSH login.
    """
    options, credentials = run.options, Credentials(run.stdin)
    _check_names(options)
    logins = [_login(credentials, name) for name in options.users]
    session = _log_in(run, credentials)
    changed = 0
    for name in options.roles:
        grants = [grant for role, grant in options.role_grants if role == name]
        with _named(f"role {name}", session) as what:
            changed += _say_if_changed(what, _set_role(session, name, grants))
    for login in logins:
        name = login["name"]
        roles = [role for user, role in options.user_roles if user == name]
        with _named(f"user {name}", session) as what:
            changed += _say_if_changed(what, _set_user(session, login, roles))
    if not changed:
        say("roles and users are up to date")
    _find_unmanaged(run, session)


def drop_role(run: Run[AccountOptions]) -> None:
    """Remove a role. Raises Refusal."""
    name = run.options.name
    session = _log_in(run, Credentials(run.stdin), "role")
    holders = _holders(session, name)
    _take(session, [decide.drop_role(name)])
    say(f"role {name} is removed")
    if holders:
        warn(f"role {name} was removed from: {', '.join(holders)}")


def drop_user(run: Run[AccountOptions]) -> None:
    """Remove a user. Raises Refusal."""
    name = run.options.name
    session = _log_in(run, Credentials(run.stdin), "user")
    _take(session, [decide.drop_user(name)])
    say(f"user {name} is removed")


def _find_unmanaged(run: Run[DeclareOptions], session: Session) -> None:
    options, paths = run.options, Paths(run.options.cluster)
    declared = decide.Names(options.users, options.roles)
    more = decide.unmanaged(
        names_present(session), declared, names_of_last_update(paths), remove=options.remove
    )
    if not more:
        say("no unmanaged users or roles")
    elif options.remove:
        users = [decide.drop_user(name) for name in more.users]
        _take(session, [*users, *(decide.drop_role(name) for name in more.roles)])
        say(f"removed unmanaged {more}")
    else:
        warn(
            f"unmanaged: {more}. Declare what you need, and remove the rest with"
            " etcd_unmanaged_access: remove"
        )
    parts = {"users": "\n".join(declared.users), "roles": "\n".join(declared.roles)}
    atomic_write(paths.desired_access, as_sections(parts))


def _log_in(run: Run[AccountOptions], credentials: Credentials, kind: str = "") -> Session:
    """Open a session. `kind` (role or user) is set if the command needs a --name."""
    name = run.options.name
    if kind:
        check_name(kind, name)
        if name == decide.ROOT:
            refuse(f"{kind} root is built in and cannot be declared")
    instance = Instance.load(Paths(run.options.cluster))
    session = Session(Client(instance.paths.pki), credentials, run.waits)
    session.choose_near(instance)
    doing(f"setting up access at {session.endpoint}")
    if not session.token:
        refuse(
            "authentication is disabled, so permissions have no effect; raise etcd_repair on this"
            " host and run `pulumi up` to enable it"
        )
    return session


@contextmanager
def _named(what: str, session: Session) -> Iterator[str]:
    """Prefix errors with the role or user that they are about."""
    doing(f"setting up {what} at {session.endpoint}")
    try:
        yield what
    except Refusal as refusal:
        raise Refusal(f"{what}: {refusal}") from None


def _login(credentials: Credentials, name: str) -> dict[str, str]:
    login = next((other for other in credentials.others if other["name"] == name), None)
    if login is None:
        refuse(f"the login of user {name} is missing on standard input, after root's")
    return login


def _check_names(options: DeclareOptions) -> None:
    for kind, names in (("role", options.roles), ("user", options.users)):
        if decide.ROOT in names:
            refuse(f"{kind} root is built in and cannot be declared")
    for name, _ in options.role_grants:
        if name not in options.roles:
            refuse(f"--role-grant {name} needs --role {name}")
    for name, _ in options.user_roles:
        if name not in options.users:
            refuse(f"--user-role {name} needs --user {name}")


def _set_role(session: Session, name: str, grants: Iterable[Grant]) -> list[str]:
    """Create or update a role. Returns the changes."""
    answer = session.settle("auth/role/get", {"role": name}, NotFound)
    present = None if answer is None else parse_permissions(answer)
    return _take(session, decide.role_steps(name, desired(grants), present))


def _set_user(session: Session, login: Mapping[str, str], roles: Sequence[str]) -> list[str]:
    """Create or update a user. Returns the changes."""
    name = login["name"]
    answer = session.settle("auth/user/get", {"name": name}, NotFound)
    present: list[str] = []
    if answer is None:
        changes = _add_user(session, login)
    else:
        changes, is_new = _set_password(session, login)
        present = [] if is_new else list(answer.get("roles") or ())
    return changes + _take(session, decide.user_steps(name, roles, present))


def _take(session: Session, steps: Iterable[Step]) -> list[str]:
    changes = []
    for step in steps:
        session.settle(step.method, step.body, step.done_before)
        changes.append(step.change)
    return changes


def _add_user(session: Session, login: Mapping[str, str]) -> list[str]:
    session.settle("auth/user/add", login, AlreadyExists)
    return ["created"]


def _set_password(session: Session, login: Mapping[str, str]) -> tuple[list[str], bool]:
    """Set a user's password. Returns the changes, and whether the user was created again."""
    if _accepts_login(session, login):
        return [], False
    session.settle("auth/user/changepw", login)
    if _accepts_login(session, login):
        return ["password changed"], False
    # etcd never accepts a password for a user that was created without one.
    session.settle("auth/user/delete", {"name": login["name"]}, NotFound)
    return ["password changed", *_add_user(session, login)], True


def _accepts_login(session: Session, login: Mapping[str, str]) -> bool:
    """Whether etcd accepts a login. Raises Refusal if that cannot be checked."""
    end = time.monotonic() + session.waits.access
    while True:
        try:
            session.client.connection(session.endpoint).call("auth/authenticate", login)
        except WrongPassword:
            return False
        except ApiError as error:
            if not may_pass(error) or time.monotonic() >= end:
                refuse(f"the password of user {login['name']} cannot be checked: {error}")
        else:
            return True
        time.sleep(0.3)
        session.choose_again()


def _holders(session: Session, name: str) -> list[str]:
    """The users with a role."""
    holders = []
    for user_name in names_present(session).users:
        answer = session.settle("auth/user/get", {"name": user_name}, NotFound) or {}
        if name in (answer.get("roles") or ()):
            holders.append(user_name)
    return holders


def _say_if_changed(what: str, changes: list[str]) -> bool:
    if changes:
        say(f"{what}: {', '.join(changes)}")
    return bool(changes)
