"""Taking from restored data the access that the stack has removed, before any client can log in.

A restore may be the only way to recover a cluster, so a failure here is only a warning.
"""

from __future__ import annotations

import json
from dataclasses import asdict
from typing import TYPE_CHECKING

from etcd_component.advice.codes import Coded
from etcd_component.agent.decide import access, revival
from etcd_component.agent.decide.revival import RestoredAccess
from etcd_component.agent.restore import kept, logins
from etcd_component.etcd_api.errors import NotFound
from etcd_component.shared.access.names import Names
from etcd_component.shared.access.permissions import parse_permissions
from etcd_component.shared.io import files
from etcd_component.shared.io.output import Refusal, say, warn
from etcd_component.shared.restore import database_file
from etcd_component.shared.restore.access_rules import AccessRules
from etcd_component.shared.values.json_object import json_object

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator
    from pathlib import Path

    from etcd_component.agent.decide.access import AccessStep
    from etcd_component.agent.decide.current_scopes import Current, MemberReading
    from etcd_component.agent.decide.revival import Revival
    from etcd_component.agent.etcd.session import Session
    from etcd_component.shared.restore.patroni_keys import Scopes

_FILE = "access.json"


def read(name: str, scratch: Path, taken: int, scopes: Scopes) -> RestoredAccess:
    """Return the users and roles of the restored data; none if they are damaged. Raises OSError."""
    database = kept.database(scratch / "member")
    try:
        found, roles = logins.read_all(database), logins.read_roles(database)
    except database_file.Damaged as error:
        warn(
            Coded(
                "restored-access-unread",
                "{name}: the restored users and roles cannot be read ({error}), so removed ones may"
                " come back. Afterwards, `etcd-cluster status` lists the undeclared ones",
                name=name,
                error=error,
            )
        )
        return RestoredAccess()
    return RestoredAccess(
        taken,
        users={each.name: [*each.roles] for each in found},
        roles=roles,
        password_users=[each.name for each in found if each.secret],
        members=revival.list_members(scopes),
    )


def save(scratch: Path, rules: AccessRules, restored: RestoredAccess) -> None:
    """Save what `decide` needs, because a repeated switch finds the restored data edited."""
    document = {"rules": asdict(rules), "restored": asdict(restored)}
    files.atomic_write(scratch / _FILE, json.dumps(document), 0o600)


def decide(scratch: Path, chosen: Current | None) -> Revival:
    """Decide on the users and roles that `save` has noted."""
    document = json_object(files.read_text(scratch / _FILE))
    rules = AccessRules.from_json(document.get("rules", {}))
    return revival.decide(rules, RestoredAccess(**document.get("restored", {})), chosen)


def surplus_steps(rules: AccessRules, restored: RestoredAccess) -> Iterator[AccessStep]:
    """Yield the steps that leave the declared users and roles only what they have in the stack.

    `declare` does the same, but only after all members have joined.
    """
    for name in sorted(rules.roles.keys() & restored.roles.keys()):
        desired = parse_permissions({"perm": rules.roles[name]})
        yield from access.role_steps(
            name, desired, parse_permissions({"perm": restored.roles[name]})
        )
    for name in sorted(rules.users.keys() & restored.users.keys()):
        present = restored.users[name]
        yield from access.user_steps(name, [r for r in present if r in rules.users[name]], present)


def apply(session: Session, name: str, steps: Iterable[AccessStep]) -> bool:
    """Apply the steps to the restored data of the member `name`. Return whether all succeeded.

    The first failure ends them, because each further one would prolong the outage.
    """
    try:
        for step in steps:
            session.call_with_retries(step.method, step.body, step.done_before)
    except Refusal as error:
        warn(
            Coded(
                "restored-access-left",
                "{name}: the restored data may keep access that the stack has removed ({error})."
                " Afterwards, delete the users and roles that `etcd-cluster status` names",
                name=name,
                error=error,
            ),
            is_urgent=True,
        )
        return False
    return True


def remove(session: Session, name: str, outcome: Revival, current: MemberReading | None) -> None:
    """Delete the revived users and roles, and put those that were made by hand in their place."""
    deleted, replaced = outcome.deleted, outcome.replaced
    steps = [
        *map(access.drop_user, (*deleted.users, *replaced.users)),
        *map(access.drop_role, (*deleted.roles, *replaced.roles)),
        *(_role_copies(replaced, current) if current else ()),
    ]
    is_done = apply(session, name, steps)
    for login in current.all_logins if current else ():
        if login.name in replaced.users:
            logins.admit_or_warn(session, name, login)
    if is_done and deleted:
        say(f"{name}: removed again from the restored data: {deleted}")
    if is_done and replaced:
        say(f"{name}: once removed, but kept as in the replaced data: {replaced}")


def _role_copies(replaced: Names, current: MemberReading) -> Iterator[AccessStep]:
    """Yield the steps that create the current roles, and grant them to their restored holders."""
    for role in replaced.roles:
        yield from access.role_steps(role, parse_permissions({"perm": current.roles[role]}), None)
        for login in current.all_logins:
            if role in login.roles:
                body = {"user": login.name, "role": role}
                yield access.AccessStep("auth/user/grant", body, "granted", NotFound)


def warn_of_remaining(name: str, outcome: Revival) -> None:
    """Name the users and roles that come back, and say how to delete them."""
    if outcome.spared:
        warn(
            Coded(
                "removed-access-spared",
                "{name}: the restore brings back the removed {names}, because Patroni in {scopes}"
                " may have no other login. Once it logs in as a declared client, or runs no more,"
                " run {deletion}",
                name=name,
                names=str(outcome.spared),
                scopes=", ".join(outcome.needed_in),
                deletion=outcome.spared.deletion,
            ),
            is_urgent=True,
        )
    if returning := Names(outcome.returning):
        warn(
            Coded(
                "deleted-user-returns",
                "{name}: the restore brings back the unmanaged {names}, which the replaced data did"
                " not have. If that is unwanted, run {deletion}",
                name=name,
                names=str(returning),
                deletion=returning.deletion,
            )
        )
