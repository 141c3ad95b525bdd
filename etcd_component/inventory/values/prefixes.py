"""Readers of the prefix of a client's keys."""

import re
from typing import Any, Final

from etcd_component.advice.text import Text
from etcd_component.inventory.values import format_value, rbac
from etcd_component.inventory.values.characters import find_slip
from etcd_component.model.errors import InvalidValue
from etcd_component.shared.patroni.keys import MEMBERS, NAMES

_PATRONI_KEY: Final = re.compile(rf"(/[^/]+/.+?/)({'|'.join(NAMES)}|{MEMBERS[:-1]}(?:/[^/]+)?)/?")
"""A namespace and a scope, followed by the name of one of Patroni's keys."""
RESERVED: Final = ("leader", MEMBERS[:-1])
"""Patroni's keys that are copied by mistake. Others, such as `history`, may well name a scope."""
_WILDCARD: Final = re.compile(r"\^?(.*?)\.?\*+")


def client_prefix(value: Any) -> str:
    """Read the prefix of one program's keys, with or without slashes at its ends."""
    prefix = rbac.prefix(value)
    if not prefix.strip("/") or re.fullmatch(r"/*\.?\*+", prefix):
        fix: str = Text(
            "write one such as /app/; a role in {etcd_roles} may have permission for all keys"
        )
        raise InvalidValue(f"{format_value(prefix)} matches the keys of all clients", fix)
    if match := _WILDCARD.fullmatch(prefix):
        raise _wildcard_error(prefix, match[1])
    if "://" in prefix:
        raise InvalidValue("it is a URL", "write only the beginning of the keys, such as /app/")
    if "//" in prefix:
        raise InvalidValue(f"{format_value(prefix)} has two slashes in a row", "delete one of them")
    return prefix


def directory(value: Any) -> str:
    """Read a client's prefix that begins and ends with a slash, as Patroni's prefixes do."""
    written = rbac.prefix(value)
    if (match := _WILDCARD.fullmatch(written)) and (parent := match[1].rpartition("/")[0]):
        raise _wildcard_error(written, f"{parent}/")
    prefix, shown = client_prefix(written), format_value(written)
    if prefix.startswith("/") and prefix.endswith("/"):
        return prefix
    if slip := find_slip(prefix):
        raise slip
    meant = "/" + prefix.replace("\\", "/").partition("#")[0].strip("/")
    if key := find_patroni_key(meant):
        raise key
    if not re.fullmatch(r"(/\w[\w.-]*)+", meant):
        problem = f"{shown} does not begin and end with a slash"
        raise InvalidValue(problem, "write Patroni's namespace and scope, such as /pg/main/")
    if not prefix.startswith("/"):
        fix = f"write {meant}/"
        if not {"/", "\\"} & {*prefix}:
            fix = f"write /service{meant}/ for a scope in the default namespace, or {meant}/ for"
            fix += " all scopes in a namespace of that name"
        raise InvalidValue(f"{shown} does not begin with a slash", fix)
    if meant != prefix:
        raise InvalidValue(f"{shown} does not end with a slash", f"write {meant}/")
    problem = f"{shown} matches {prefix}2 and {prefix}-old too"
    raise InvalidValue(problem, f"end it with a slash: {prefix}/")


def find_patroni_key(prefix: str) -> InvalidValue | None:
    """Return the error for a prefix that goes on to a key, as vip-manager's `trigger-key` does."""
    if not (match := _PATRONI_KEY.fullmatch(prefix)):
        return None
    scope, key = match.groups()
    fix = f"delete {key} from the prefix, which leaves {scope}"
    if key not in RESERVED and "/" not in key:
        fix += f"; if {key} is the name of the scope, write {scope}{key}/"
    return InvalidValue(f"it ends with {key}, which is one of Patroni's keys", fix)


def _wildcard_error(prefix: str, meant: str) -> InvalidValue:
    problem = f"{format_value(prefix)} ends with *, but etcd has no wildcards"
    return InvalidValue(problem, f"write {meant}")
