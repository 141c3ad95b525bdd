"""Reads `etcd_roles`, `etcd_users` and `etcd_clients` into roles, users and clients.

Each entry and field has its own location, so that errors name the line.
"""

from collections.abc import Mapping, Sequence
from typing import Any, Final, get_args

from etcd_component.advice.text import Text
from etcd_component.inventory import values
from etcd_component.inventory.building.clients import (
    check_password,
    read_client,
    require_cert_logins,
)
from etcd_component.inventory.schema import access_fields
from etcd_component.inventory.schema.entries import pop_required, read_by_name, read_fields
from etcd_component.inventory.values import Located, format_value, rbac
from etcd_component.model import ROOT, Client, Permission, Role, User, backup
from etcd_component.model.errors import AlreadyReportedError, Diagnostics, InvalidValue
from etcd_component.model.rbac import PermissionType, Scope
from etcd_component.remote_agent.command_line import command_line
from etcd_component.render import access as declared
from etcd_component.text.suggestions import hint

MAX_ENTRIES: Final = 1000
"""The limit on the entries in each of `etcd_roles`, `etcd_users` and `etcd_clients`."""
MAX_GRANTS: Final = 5000
"""The limit on all permissions and role grants together.

A larger number could never fit into `MAX_COMMAND_BYTES`.
"""
MAX_COMMAND_BYTES: Final = 130_000
"""The size limit of the one command line that declares all roles and users.

The command runs on a node over SSH, and Linux passes at most 128 KiB to the login shell.
"""
_MAX_HINTS: Final = 20
"""The number of errors after which role names are no longer suggested.

Each suggestion compares a name with all roles, which is slow.
"""
_SPLIT: Final = "use fewer or shorter ones, or a second cluster"


def read(settings: dict[str, Any], vars_: Mapping[str, Located], diagnostics: Diagnostics) -> None:
    """Replace the mappings of roles, users and clients in `settings` with model objects."""
    readers = {"roles": _read_role, "users": _read_user, "clients": read_client}
    given = {
        field: Located(settings.pop(field), vars_[f"etcd_{field}"].location)
        for field in readers
        if field in settings
    }
    if not given:
        return
    largest = max(given.values(), key=lambda located: len(located.value))
    with diagnostics.at(largest.location):
        _check_counts(given)
        for field, located in given.items():
            settings[field] = read_by_name(located, readers[field], diagnostics, _read_name)
        _check_names(given, diagnostics)
        # Skip this check if etcd_cert_logins is set but invalid, which has already been reported.
        if "cert_logins" in settings or "etcd_cert_logins" not in vars_:
            for client in settings.get("clients", ()):
                with diagnostics.at(f"{given['clients'].location}.{client.name}"):
                    require_cert_logins(client, setting=settings.get("cert_logins"))
        _check_size(*(settings.get(field, ()) for field in readers))


def _check_counts(given: Mapping[str, Located]) -> None:
    """Refuse too many entries before reading any: YAML aliases can expand to millions."""
    if (count := max(len(located.value) for located in given.values())) > MAX_ENTRIES:
        raise InvalidValue(f"it has {count} entries, and the limit is {MAX_ENTRIES}", _SPLIT)
    bodies = (body for located in given.values() for body in located.value.values())
    lists = (body.get("roles") if isinstance(body, Mapping) else body for body in bodies)
    if (count := sum(len(values.as_list(each)) for each in lists)) > MAX_GRANTS:
        problem = f"roles and users have {count} permissions and roles, and the limit is"
        raise InvalidValue(f"{problem} {MAX_GRANTS}", _SPLIT)


def _check_size(roles: Sequence[Role], users: Sequence[User], clients: Sequence[Client]) -> None:
    options = declared.options(
        [*roles, *(client.role for client in clients)],
        [*users, *(client.user for client in clients)],
    )
    if (size := len(command_line([], options).encode())) > MAX_COMMAND_BYTES:
        raise InvalidValue(
            f"the names and keys of all roles, users and clients take {size:,} bytes of one command"
            f" line, and the limit is {MAX_COMMAND_BYTES:,}",
            _SPLIT,
        )


def _check_names(given: Mapping[str, Located], diagnostics: Diagnostics) -> None:
    """Check that names are unique and that the roles of users and clients exist.

    Compares names only, so that an invalid entry causes no further errors.
    """
    roles, users, clients = (
        given.get(field, Located({}, "")) for field in ("roles", "users", "clients")
    )
    for others, noun in ((roles, "role"), (users, "user")):
        for name in clients.value.keys() & others.value.keys():
            diagnostics.error(
                f"{clients.location}.{name}",
                f"the client creates a {noun} {name}, but {others.location} has one too",
                "rename one of them",
            )
    known = {str(name) for name in (*roles.value, *clients.value)}
    empty = [
        name
        for name, body in clients.value.items()
        if isinstance(body, Mapping) and not {"prefix", "key"} & body.keys()
    ]
    holders = {
        f"{each.location}.{name}.roles": body
        for each in (users, clients)
        for name, body in each.value.items()
    }
    for location, body in holders.items():
        user_roles = body.get("roles") if isinstance(body, Mapping) else None
        for role in map(values.digits_as_text, values.as_list(user_roles)):
            if isinstance(role, str) and role not in known and role != ROOT:
                similar = known if len(diagnostics.errors) < _MAX_HINTS else set()
                fix = hint(role, similar, Text("add it to {etcd_roles}"))
                diagnostics.error(location, f"role {role} does not exist", fix)
            elif role in empty:
                diagnostics.error(
                    location,
                    f"role {role} grants nothing, because the client {role} has no prefix",
                    Text("name a role of {etcd_roles} instead"),
                )


def _read_name(key: Any) -> str:
    if (name := rbac.entry_name(key)) == backup.USER:
        fix = Text("choose another name; {etcd_backup} creates this user")
        raise InvalidValue(f"{name} is the user that takes backups", fix)
    return name


def _read_role(name: str, located: Located, diagnostics: Diagnostics) -> Role:
    if isinstance(located.value, Mapping) and "permission" in located.value:
        located = Located([located.value], located.location)
    if not values.is_list(located.value):
        fix = "write a list, such as [{permission: readwrite, prefix: /app/}]"
        raise InvalidValue(f"it is {values.kind(located.value)}, not a list of permissions", fix)
    permissions: dict[tuple[bytes, bytes], Permission] = {}
    for number, body in enumerate(located.value, 1):
        location = f"{located.location}[{number}]"
        with diagnostics.at(location):
            permission = _read_permission(
                Located(values.require_plain(body), location), diagnostics
            )
            if permission.span in permissions:
                raise InvalidValue(
                    f"the role has two permissions for the {permission.scope}"
                    f" {format_value(permission.key)}",
                    "keep only one of them; readwrite is both read and write",
                )
            permissions[permission.span] = permission
    return Role(name, tuple(permissions.values()))


def _read_permission(located: Located, diagnostics: Diagnostics) -> Permission:
    fields = read_fields(located, access_fields.PERMISSION_FIELDS, diagnostics)
    scopes = [scope for scope in get_args(Scope) if scope in located.value]
    if len(scopes) != 1:
        problem = f"it has {' and '.join(scopes)}" if scopes else "key, prefix or range is missing"
        raise InvalidValue(problem, "write one of key, prefix and range")
    fix = "write permission: read, write or readwrite"
    access: PermissionType = pop_required("permission", located, fields, fix)
    (scope,) = scopes
    if scope not in fields:
        raise AlreadyReportedError
    if scope == "range":
        return Permission(access, scope, *fields["range"])
    return Permission(access, scope, fields[scope])


def _read_user(name: str, located: Located, diagnostics: Diagnostics) -> User:
    fields = read_fields(located, access_fields.OF_USER, diagnostics)
    if "roles" not in located.value:
        raise InvalidValue("roles is missing", "list the user's roles, such as roles: [app]")
    check_password(located)
    return User(name, fields.pop("roles", ()), **fields)
