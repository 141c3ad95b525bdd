"""Declares the fields of a client that say to which servers and paths its files are copied."""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any, Final

from etcd_component.advice.text import either
from etcd_component.inventory import values
from etcd_component.inventory.schema import value_types as types
from etcd_component.inventory.schema.declarations import Declaration
from etcd_component.inventory.schema.login_fields import LOGIN
from etcd_component.inventory.values import client_paths, network
from etcd_component.model.errors import InvalidValue
from etcd_component.text.words import OMIT

SERVER_FIELDS: Final = (
    Declaration(
        "address",
        replace(types.SSH_HOST, read=network.server),
        "Address of the server.",
        example="10.10.20.10",
    ),
    replace(LOGIN[0], description="Address for SSH, if it is another."),
    *LOGIN[1:],
)


def _hosts(value: Any) -> Any:
    """Check that `hosts` is a non-empty string, list or mapping.

    Its entries are read later, once the whole inventory is known.
    """
    fix = 'list the servers, such as ["10.10.20.10"]' + either(", or name their group", "")
    if not isinstance(value, str | list | tuple | Mapping):
        raise InvalidValue(f"it is {values.kind(value)}", fix)
    if not (value if isinstance(value, Mapping) else values.as_list(value)):
        raise InvalidValue("it is empty", fix + "; to copy the files yourself, " + OMIT)
    return value


_SERVER: Final = {
    "type": ["object", "string", "null"],
    "properties": {each.name: each.schema for each in SERVER_FIELDS},
}
_HOSTS: Final = types.ValueType(
    _hosts,
    "a list of addresses, hosts with their logins, or a group",
    {"type": "array", "items": _SERVER},
    spellings={
        "type": ["string", "object"],
        "properties": {each.name: {} for each in SERVER_FIELDS},
        "additionalProperties": _SERVER,
    },
)

FIELDS: Final = (
    Declaration(
        "hosts",
        _HOSTS,
        "Servers to which each update delivers the client's files."
        " [Servers of a client](inventory.md#servers-of-a-client).",
        unset="you copy the files",
        example=["10.10.20.10", "10.10.20.11"],
    ),
    Declaration(
        "directory",
        replace(types.NODE_PATH, read=client_paths.directory),
        "Directory of the files on the servers, for this client alone.",
        unset="the one in use, else `/etc/etcd-client/NAME`",
        example="/etc/patroni/etcd",
    ),
    Declaration(
        "owner",
        types.USER_NAME,
        "User that owns the files on the servers.",
        unset="the one in use, else the usual one of its kind",
        example="postgres",
    ),
    Declaration(
        "unit",
        types.string(client_paths.unit, "the name of a service"),
        "The systemd unit of the program.",
        unset="the one in use, else the usual one of its kind",
        example="patroni@16-main",
    ),
    Declaration(
        "config",
        replace(types.NODE_PATH, read=client_paths.config),
        "Only for `patroni`: its configuration file, if it reads a single one. An update changes"
        " only the connection in its `etcd3` section.",
        example="/etc/patroni/config.yml",
    ),
    Declaration(
        "restart",
        types.BOOLEAN,
        "Not for `patroni`: restart the unit when it gets new files. vip-manager then drops its"
        " address for a moment.",
        default=False,
        example=True,
    ),
)
"""The delivery fields of a client. `hosts` comes first, and the other fields require it."""
