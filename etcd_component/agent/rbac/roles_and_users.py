"""Commands `declare`, `drop-role` and `drop-user`: manage roles and users in etcd.

While a client's login is being replaced (a credential rotation), its former user and role are on
"hold": they are not removed, and the user keeps its password. During a change of its password, the
client logs in as a temporary "interim user" with the same roles.
"""

from __future__ import annotations

import time
from functools import partial
from typing import TYPE_CHECKING

from etcd_component.advice.clients import unmanaged_advice
from etcd_component.advice.codes import Coded
from etcd_component.advice.remedy import UP, Edit, EditKind, Remedy
from etcd_component.advice.text import Text
from etcd_component.agent.decide import access as decide
from etcd_component.agent.etcd.session import Credentials, Session
from etcd_component.agent.member.checks import split_brain
from etcd_component.agent.rbac.access import list_users_and_roles, names_of_last_update
from etcd_component.agent.rbac.options import AccountOptions, DeclareOptions, check_name
from etcd_component.agent.runtime import hold_file, node_state
from etcd_component.agent.runtime.instance import Instance
from etcd_component.etcd_api.auth import CERT_SUFFIX, ROOT
from etcd_component.etcd_api.errors import (
    AlreadyExists,
    ApiError,
    NotFound,
    WrongPassword,
)
from etcd_component.shared.access.hold import Hold, interim_users, lasting_user
from etcd_component.shared.access.names import Names
from etcd_component.shared.access.permissions import merge_grants, parse_permissions
from etcd_component.shared.access.removed import RemovedAccess
from etcd_component.shared.adoption import found
from etcd_component.shared.io.files import atomic_write
from etcd_component.shared.io.output import Refusal, doing, note_event, refuse, refusing, say, warn
from etcd_component.shared.protocol.result import ACCESS_REMOVED
from etcd_component.shared.protocol.sections import join_sections

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping, Sequence

    from etcd_component.agent.decide.access import AccessStep
    from etcd_component.agent.decide.node_state import NodeState
    from etcd_component.agent.runtime.frame import Run
    from etcd_component.shared.access.permissions import RangePermission

_UNTIL = "until its client's servers have the new login"


def declare(run: Run[DeclareOptions]) -> None:
    """Create or update all roles and users, and report or remove others. Raises Refusal.

    One command for all of them needs only one SSH login.
    """
    options, session = run.options, Session.from_run(run)
    _check_names(options)
    logins = [_login(session.credentials, name) for name in options.users]
    log_in(run, session)
    changed, hold = 0, hold_file.require(run.paths)
    held = hold.select_held(list_users_and_roles(session)).users if hold.users else ()
    for name in options.roles:
        grants = [grant for role, grant in options.role_grants if role == name]
        changed += _update(f"role {name}", session, partial(_set_role, session, name, grants))
    for login in logins:
        name = login["name"]
        roles = [role for user, role in options.user_roles if user == name]
        interim = [each for each in interim_users(held) if lasting_user(each) == name]
        for user in (name, *interim):
            # Omit the password of a user that is on hold. `set_user` then changes only the user's
            # roles, and the password stays.
            wanted = {"name": user} if user in held else login
            changed += _update(f"user {user}", session, partial(set_user, session, wanted, roles))
        if name in held:
            say(f"user {name} keeps its password {_UNTIL}")
    if not changed:
        say("roles and users are up to date")
    elif options.repair:
        note_event(ACCESS_REMOVED)  # The repair may have undone a grant or a password set by hand.
    _handle_unmanaged(run, node_state.read(run.paths), session, hold)


def drop_role(run: Run[AccountOptions]) -> None:
    """Remove a role, unless a credential rotation holds it. Raises Refusal."""
    session, name = Session.from_run(run), validate_name("role", run.options.name)
    if name in hold_file.require(run.paths).roles:
        say(f"role {name} stays {_UNTIL}")
        return
    log_in(run, session)
    remove_role(session, name)
    say(f"role {name} is removed")


def remove_role(session: Session, name: str) -> None:
    """Delete a role, and warn if users still had it. Raises Refusal."""
    holders = _users_with_role(session, name)
    apply_steps(session, [decide.drop_role(name)])
    if holders:
        warn(f"role {name} was removed from: {', '.join(holders)}")


def drop_user(run: Run[AccountOptions]) -> None:
    """Remove a user, unless a credential rotation holds it. Raises Refusal."""
    session, name = Session.from_run(run), validate_name("user", run.options.name)
    if hold_file.require(run.paths).keeps_user(name):
        say(f"user {name} stays {_UNTIL}")
        return
    log_in(run, session)
    apply_steps(session, [decide.drop_user(name)])
    say(f"user {name} is removed")


def _handle_unmanaged(
    run: Run[DeclareOptions], state: NodeState, session: Session, hold: Hold
) -> None:
    options, paths = run.options, run.paths
    declared = Names(options.users, options.roles)
    present = list_users_and_roles(session)
    present = present.excluding(hold.select_held(present))
    # Remove the certificate user of a client that has a password now. A restore brings that user
    # back if the backup is older than the change.
    former = sorted({name + CERT_SUFFIX for name in options.users} & {*present.users})
    for name in former:
        apply_steps(session, [decide.drop_user(name)])
        say(f"user {name} is removed, because its client has a password now")
    present = present.excluding(Names(tuple(former), ()))
    more = decide.find_unmanaged(
        present, declared, names_of_last_update(paths), remove=options.remove
    )
    if not more:
        say("no unmanaged users or roles")
    elif options.remove:
        users = [decide.drop_user(name) for name in more.users]
        apply_steps(session, [*users, *(decide.drop_role(name) for name in more.roles)])
        note_event(ACCESS_REMOVED)
        for event in RemovedAccess.at(time.time(), more).as_events():
            note_event(event)
        say(f"removed unmanaged {more}")
    else:
        adoption = state.adoption
        advice = unmanaged_advice(
            serves_pigsty=adoption is not None and adoption.origin == found.PIGSTY
        )
        warn(Text("unmanaged: {more}; {advice}", more=more, advice=advice))
    parts = {"users": "\n".join(declared.users) + "\n", "roles": "\n".join(declared.roles) + "\n"}
    atomic_write(paths.desired_access, join_sections(parts))


def validate_name(kind: str, name: str) -> str:
    """Return the name of a role or user. Raises Refusal if the stack cannot declare it."""
    if check_name(kind, name) == ROOT:
        refuse(
            Coded("root-is-built-in", "{kind} root is built in and cannot be declared", kind=kind)
        )
    return name


def log_in(run: Run[AccountOptions], session: Session) -> None:
    """Log in as root, preferably at this member. Raises Refusal if users must not change now."""
    instance = Instance.load(run.paths)
    split_brain.require_one_running(instance, "users and roles are not changed")
    session.choose_near(instance)
    doing(f"setting up access at {session.endpoint}")
    if not (session.token or run.options.auth_off):
        refuse(
            Text(
                "authentication is disabled, so permissions have no effect; {fix}",
                fix=Remedy(
                    "raise {repair} on this {host} and run {up} to enable it",
                    repair=Edit("etcd_repair", EditKind.RAISE),
                    up=UP,
                ),
            )
        )


def _update(what: str, session: Session, apply: Callable[[], list[str]]) -> bool:
    """Run `apply` for a role or user and print its changes. Return whether there were any.

    `what` names the role or user, also in an error.
    """
    doing(f"setting up {what} at {session.endpoint}")
    with refusing(Refusal, what):
        changes = apply()
    if changes:
        say(f"{what}: {', '.join(changes)}")
    return bool(changes)


def _login(credentials: Credentials, name: str) -> dict[str, str]:
    if name.endswith(CERT_SUFFIX):
        return {"name": name}
    login = next((other for other in credentials.others if other["name"] == name), None)
    if login is None:
        refuse(f"the login of user {name} is missing on standard input, after root's")
    return login


def _check_names(options: DeclareOptions) -> None:
    for kind, names in (("role", options.roles), ("user", options.users)):
        for name in names:
            validate_name(kind, name)
    for name, _ in options.role_grants:
        if name not in options.roles:
            refuse(f"--role-grant {name} needs --role {name}")
    for name, _ in options.user_roles:
        if name not in options.users:
            refuse(f"--user-role {name} needs --user {name}")


def _set_role(session: Session, name: str, grants: Iterable[RangePermission]) -> list[str]:
    """Create or update a role. Returns the changes."""
    answer = session.call_with_retries("auth/role/get", {"role": name}, NotFound)
    present = None if answer is None else parse_permissions(answer)
    return apply_steps(session, decide.role_steps(name, merge_grants(grants), present))


def set_user(session: Session, login: Mapping[str, str], roles: Sequence[str]) -> list[str]:
    """Create or update a user. Returns the changes."""
    name = login["name"]
    user = session.call_with_retries("auth/user/get", {"name": name}, NotFound)
    changes = []
    account: Mapping[str, object] = login
    if "password" not in login:
        account = {"name": name, "options": {"no_password": True}}
    elif user is not None and not session.token:
        # etcd checks no password while authentication is off, so set the password without testing
        # it.
        session.call_with_retries("auth/user/changepw", login)
    elif user is not None and not accepts_login(session, login):
        session.call_with_retries("auth/user/changepw", login)
        changes.append("password changed")
        if not accepts_login(session, login):
            # Recreate the user: etcd never accepts a password for a user that was created without
            # one.
            apply_steps(session, [decide.drop_user(name)])
            user = None
    if user is None:
        session.call_with_retries("auth/user/add", account, AlreadyExists)
        changes.append("created")
    present = (user or {}).get("roles") or ()
    return changes + apply_steps(session, decide.user_steps(name, roles, present))


def apply_steps(session: Session, steps: Iterable[AccessStep]) -> list[str]:
    """Apply the steps, and return descriptions of their changes. Raises Refusal."""
    changes = []
    for step in steps:
        session.call_with_retries(step.method, step.body, step.done_before)
        changes.append(step.change)
    return changes


def accepts_login(session: Session, login: Mapping[str, str]) -> bool:
    """Return whether etcd accepts a login. Raises Refusal if that cannot be checked."""
    try:
        session.retry(
            lambda: session.client.connection(session.endpoint).call("auth/authenticate", login),
            session.waits.access,
        )
    except WrongPassword:
        return False
    except ApiError as error:
        refuse(f"the password of user {login['name']} cannot be checked: {error}")
    return True


def _users_with_role(session: Session, name: str) -> list[str]:
    """Return the users that have the role `name`."""
    holders = []
    for user_name in list_users_and_roles(session).users:
        answer = session.call_with_retries("auth/user/get", {"name": user_name}, NotFound) or {}
        if name in (answer.get("roles") or ()):
            holders.append(user_name)
    return holders
