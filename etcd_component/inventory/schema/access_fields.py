"""Declares the fields of roles, users and clients. `declarations` explains the format."""

from collections.abc import Iterable
from dataclasses import replace
from typing import Any, Final, get_args

from etcd_component.inventory.schema import delivery_fields
from etcd_component.inventory.schema import value_types as types
from etcd_component.inventory.schema.declarations import Declaration, with_defaults
from etcd_component.inventory.schema.value_types import choice, integer
from etcd_component.model import Client, Kind
from etcd_component.model.errors import InvalidValue
from etcd_component.model.rbac import LoginMethod, PermissionType

_ACCESS: Final = choice(*get_args(PermissionType))
_KIND: Final = choice(*get_args(Kind))


def _read_kind(value: Any) -> Any:
    # The usual error lists all kinds, and would not say which one replaces this name.
    if value == "plain":
        raise InvalidValue("this kind was renamed", "write generic")
    return _KIND.read(value)


PASSWORD_FIELDS: Final = with_defaults(
    Client,
    Declaration(
        "password",
        types.PASSWORD,
        "Password of printable characters. bcrypt, which etcd uses, accepts no more bytes.",
        unset="generated, 32 characters",
        example="correct horse battery staple",
    ),
    Declaration(
        "password_generation",
        types.GENERATION,
        "Add 1 to generate another password.",
        example=2,
    ),
)
"""Fields that users and clients share."""

PERMISSION_FIELDS: Final = (
    Declaration("permission", _ACCESS, "Allowed operations. Required.", example="read"),
    Declaration("key", types.KEY, "One key.", example="/app/settings"),
    Declaration("prefix", types.PREFIX, 'Prefix of the keys; `""` is every key.', example="/app/"),
    Declaration(
        "range",
        types.KEY_RANGE,
        "First key, and the first one after the range.",
        example=["/queue/a", "/queue/n"],
    ),
)
"""The fields of a permission, which needs `permission` and one of the other three."""

USER_FIELDS: Final = (
    Declaration(
        "roles", types.NAMES, "The user has the rights of all of these. Required.", example=["app"]
    ),
)

CLIENT_FIELDS: Final = with_defaults(
    Client,
    Declaration(
        "kind",
        replace(_KIND, read=_read_kind),
        "Required. `patroni` reads and writes its prefix, `vip-manager` reads one key, `generic`"
        " has `permission` for its prefix,"
        " [`kubernetes`](../clients/certificate-logins.md#kubernetes) has the role `root`.",
        example="patroni",
    ),
    Declaration(
        "prefix",
        types.CLIENT_PREFIX,
        "Prefix of its keys. For `patroni` and `vip-manager` it begins and ends with a slash,"
        " because `/pg/main` would include `/pg/main2`; `vip-manager` reads the key `leader` below"
        " it. For `generic`, write it as the program uses it.",
        example="/pg/main/",
    ),
    Declaration(
        "key", types.KEY, "Only for `vip-manager`, instead of `prefix`.", example="/pg/main/leader"
    ),
    Declaration("permission", _ACCESS, "Only for `generic`.", default="readwrite", example="read"),
    Declaration(
        "roles",
        types.NAMES,
        "Roles that it has besides its own. With them, a `generic` client needs no prefix.",
        example=["app"],
    ),
    Declaration(
        "login",
        choice(*get_args(LoginMethod)),
        "What logs it in. With `password` it needs its certificate too. With `certificate` it has"
        " no password, and the cluster needs `etcd_cert_logins`.",
        unset="`password`; for `kubernetes`, `certificate`",
        example="certificate",
    ),
    Declaration(
        "cert_generation",
        # The limit is low because the state keeps the serial numbers of each generation.
        integer(1, 100),
        "Add 1 to replace the client's key and certificate. The previous certificate stays valid"
        " until it expires or is revoked.",
        example=2,
    ),
    Declaration(
        "revoked",
        types.GENERATIONS,
        "Revoke all certificates of these generations."
        " [Revocation](../clients/access.md#revoke-a-clients-access).",
        example=[1],
    ),
)

OF_USER: Final = (*USER_FIELDS, *PASSWORD_FIELDS)
OF_CLIENT: Final = (*CLIENT_FIELDS, *PASSWORD_FIELDS, *delivery_fields.FIELDS)


def object_schema(
    fields: Iterable[Declaration], required: Iterable[str], **more: Any
) -> dict[str, Any]:
    """Return the JSON Schema of a mapping with these fields and no others."""
    return {
        "type": "object",
        "properties": {field.name: field.schema for field in fields},
        "required": [*required],
        "additionalProperties": False,
        **more,
    }


_PERMISSION: Final = object_schema(
    PERMISSION_FIELDS,
    ["permission"],
    oneOf=[{"required": [name]} for name in ("key", "prefix", "range")],
)
ROLE_SCHEMA: Final = {"anyOf": [{"type": "array", "items": _PERMISSION}, _PERMISSION]}
USER_SCHEMA: Final = object_schema(OF_USER, ["roles"])
CLIENT_SCHEMA: Final = object_schema(
    OF_CLIENT, ["kind"], dependencies={each.name: ["hosts"] for each in delivery_fields.FIELDS[1:]}
)
