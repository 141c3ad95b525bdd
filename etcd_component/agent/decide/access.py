"""The steps that change roles and users to what the stack declares.

Unchanged roles and users are not written: each write creates a new auth revision, which invalidates
all signed tokens, so clients would have to log in again.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from etcd_component.etcd_api.auth import ROOT
from etcd_component.etcd_api.errors import AlreadyExists, EtcdError, NotFound, NotGranted
from etcd_component.shared.access.names import Names, excluding

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

    from etcd_component.etcd_api.members import Member
    from etcd_component.shared.access.permissions import RangePermission


@dataclass(frozen=True)
class AccessStep:
    """A call as root, and a description of the change."""

    method: str
    body: Mapping[str, Any]
    change: str
    done_before: type[EtcdError] | None = None
    """The error that counts as success, because it means that the change is already made.

    etcd returns it if an earlier attempt succeeded but its response was lost.
    """


def role_steps(
    name: str, desired: Sequence[RangePermission], present: Sequence[RangePermission] | None
) -> list[AccessStep]:
    """Return the steps that give a role exactly the declared permissions.

    `present` is None if the role does not exist. New permissions are granted before old ones are
    revoked, so clients never lose access in between.
    """
    steps = []
    if present is None:
        steps.append(AccessStep("auth/role/add", {"name": name}, "created", AlreadyExists))
    have = present or ()
    for permission in desired:
        if permission not in have:
            body = {"name": name, "perm": permission.as_json()}
            steps.append(AccessStep("auth/role/grant", body, f"{permission} granted"))
    kept = {permission.span for permission in desired}
    for permission in have:
        if permission.span not in kept:
            body = {"role": name, **permission.span_as_json()}
            change = f"{permission.described_span} revoked"
            steps.append(AccessStep("auth/role/revoke", body, change, NotGranted))
    return steps


def user_steps(name: str, desired: Sequence[str], present: Sequence[str]) -> list[AccessStep]:
    """Return the steps that give a user exactly the declared roles, with the grants first."""
    grants = [
        AccessStep("auth/user/grant", {"user": name, "role": role}, f"role {role} granted")
        for role in excluding(desired, present)
    ]
    return grants + [
        AccessStep(
            "auth/user/revoke", {"name": name, "role": role}, f"role {role} revoked", NotGranted
        )
        for role in excluding(present, desired)
    ]


def drop_user(name: str) -> AccessStep:
    """Return the step that deletes a user."""
    return AccessStep("auth/user/delete", {"name": name}, "removed", NotFound)


def drop_role(name: str) -> AccessStep:
    """Return the step that deletes a role, which also revokes it from its users."""
    return AccessStep("auth/role/delete", {"role": name}, "removed", NotFound)


def find_unmanaged(present: Names, desired: Names, former: Names, *, remove: bool) -> Names:
    """Return the users and roles that the stack does not declare.

    The names that the previous update declared (`former`) are only included with `remove`. Other
    steps of this update delete those users and roles, so they need no report.
    """
    names = present.excluding(Names((ROOT,), (ROOT,))).excluding(desired)
    return names if remove else names.excluding(former)


def removed_by_update(
    members: Iterable[Member],
    kept_files: Iterable[str],
    present: Names,
    desired: Names,
    former: Names,
) -> list[str]:
    """List the members, users and roles that later steps of this update remove.

    Those steps still log in with root's previous password, so they would fail if the password
    changed now.
    """
    names = [member.name for member in members if member.name]
    gone = former.excluding(desired)
    return [
        *(f"member {name}" for name in excluding(names, kept_files)),
        *(f"user {name}" for name in gone.users if name in present.users),
        *(f"role {name}" for name in gone.roles if name in present.roles),
    ]
