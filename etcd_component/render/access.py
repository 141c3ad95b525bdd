"""Roles and users as the flags and the input of the agent's commands."""

from collections.abc import Iterable, Mapping, Sequence

from etcd_component.etcd_api.auth import key_range
from etcd_component.model import Permission, Role, User
from etcd_component.shared.access import permissions
from etcd_component.shared.restore.login import EtcdLogin


def options(roles: Iterable[Role], users: Iterable[User]) -> list[Sequence[str]]:
    """Return each flag of the command `declare` with its values, which hold no password."""
    flags: list[Sequence[str]] = []
    for role in roles:
        flags.append(("--role", role.name))
        flags += (
            ("--role-grant", role.name, *permission_words(permission))
            for permission in role.permissions
        )
    for user in users:
        flags.append(("--user", user.name))
        flags += (("--user-role", user.name, role_name) for role_name in user.roles)
    return flags


def logins(
    roles: Iterable[Role], users: Iterable[User], passwords: Mapping[str, str]
) -> list[EtcdLogin]:
    """Return the logins of the users that have a password, for `restore-prepare`."""
    granted = grants(roles)
    return [
        EtcdLogin(
            user.name,
            {"password": passwords[user.name]},
            {role: granted.get(role, []) for role in user.roles},
        )
        for user in users
        if user.name in passwords
    ]


def grants(roles: Iterable[Role]) -> dict[str, list[dict[str, str]]]:
    """Return the permissions of each role, as etcd's API takes them."""
    return {
        role.name: [
            each.as_json() for each in permissions.merge_grants(map(_range, role.permissions))
        ]
        for role in roles
    }


def _range(permission: Permission) -> permissions.RangePermission:
    access, scope, *keys = permission_words(permission)
    return permissions.RangePermission.from_bytes(
        access, *key_range(scope, *(key.encode() for key in keys))
    )


def permission_words(permission: Permission) -> Sequence[str]:
    """Return a permission as option values of the agent, which are readable in a preview."""
    end = [] if permission.range_end is None else [permission.range_end]
    return (permission.access, permission.scope, permission.key, *end)
