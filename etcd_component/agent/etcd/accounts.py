"""Reading users and roles from a member's database file, which needs no login.

The protobuf messages are defined in etcd's `api/authpb/auth.proto`.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from etcd_component.shared.access.permissions import RangePermission
from etcd_component.shared.restore import database_file, protobuf

if TYPE_CHECKING:
    from pathlib import Path

_NAME, _HASH, _ROLES, _PERMISSIONS = 1, 2, 3, 2
_ACCESS, _KEY, _END = 1, 2, 3
_ACCESSES = {0: "read", 1: "write", 2: "readwrite"}


def users(database: Path) -> dict[str, tuple[str, ...]]:
    """Return the roles of each user. Raises Damaged, OSError."""
    return {
        _name(user): tuple(map(_text, _field_values(user, _ROLES)))
        for user in database_file.read_values(database, b"authUsers")
    }


def password_hashes(database: Path) -> dict[str, bytes]:
    """Return each user's password hash, empty without a password. Raises Damaged, OSError."""
    return {
        _name(user): _bytes(protobuf.leading_fields(user).get(_HASH, b""))
        for user in database_file.read_values(database, b"authUsers")
    }


def roles(database: Path) -> dict[str, tuple[RangePermission, ...]]:
    """Return the permissions of each role. Raises Damaged, OSError."""
    return {
        _name(role): tuple(map(_permission, _field_values(role, _PERMISSIONS)))
        for role in database_file.read_values(database, b"authRoles")
    }


def _permission(message: bytes) -> RangePermission:
    fields = protobuf.leading_fields(_bytes(message))
    if fields.get(_ACCESS, 0) not in range(len(_ACCESSES)):
        raise database_file.Damaged("it has a permission of an unknown kind")
    key, end = (_text(fields.get(number, b"")) for number in (_KEY, _END))
    return RangePermission(_ACCESSES[fields.get(_ACCESS, 0)], key, end)


def _name(message: bytes) -> str:
    return _text(protobuf.leading_fields(message).get(_NAME, b""))


def _field_values(message: bytes, field: int) -> list[Any]:
    return [value for number, value in protobuf.iter_fields(message) if number == field]


def _text(content: bytes) -> str:
    return _bytes(content).decode(errors="surrogateescape")


def _bytes(value: object) -> bytes:
    if not isinstance(value, bytes):
        raise database_file.Damaged("it is damaged: a user or role cannot be read")
    return value
