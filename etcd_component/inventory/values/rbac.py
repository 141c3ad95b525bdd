"""Readers of passwords, of the names of roles and users, and of keys in etcd."""

import re
from typing import Any, Final

from etcd_component.advice.text import Text
from etcd_component.inventory.values import (
    boolean,
    digits_as_text,
    fix_for_text,
    format_value,
    is_list,
    is_spelling_of,
    items,
    not_text_error,
    require_not_from_date,
    text,
)
from etcd_component.inventory.values.characters import require_printable
from etcd_component.model import ROOT
from etcd_component.model.errors import InvalidValue
from etcd_component.model.settings import PREPARE
from etcd_component.text.words import OMIT

MAX_PASSWORD_BYTES: Final = 72
"""The limit of bcrypt, which etcd hashes passwords with."""
MAX_ENTRY_NAME: Final = 64
"""The maximum length of the name of a role, user or client.

A client's name becomes its certificate's common name, which has this limit.
"""


def password(value: Any) -> str:
    """Read a printable password within bcrypt's limit. Messages never contain it."""
    if not isinstance(value, str):
        raise InvalidValue("it is not text", fix_for_text(value, "write the password in quotes"))
    if not value:
        raise InvalidValue(
            "it is empty", Text("set a password, or {omit} to have one generated", omit=OMIT)
        )
    # `pulumi config set < FILE` keeps the byte order mark of a file from Windows, so remove it.
    value = value.removeprefix("\ufeff") or value
    require_printable(value)
    length = len(value.encode())
    if length > MAX_PASSWORD_BYTES:
        fix = f"use at most {MAX_PASSWORD_BYTES} bytes, the limit of bcrypt"
        raise InvalidValue(f"it has {length} bytes", fix)
    return require_not_from_date(value)


def entry_name(value: Any) -> str:
    """Read the name of a role, user or client, valid in etcd, a shell and a certificate."""
    name = text(value)
    if name == ROOT:
        fix: str = Text("delete it; root's password is {etcd_root_password}")
        raise InvalidValue("root always exists and cannot be configured here", fix)
    if not re.fullmatch(r"[A-Za-z0-9_][A-Za-z0-9_.@-]*", name):
        raise InvalidValue(
            f"{format_value(name)} is not a valid name",
            "use ASCII letters and digits, with _ . @ - between them",
        )
    if len(name) > MAX_ENTRY_NAME:
        fix = f"use at most {MAX_ENTRY_NAME}, the limit of certificates"
        raise InvalidValue(f"{format_value(name)} has {len(name)} characters", fix)
    return name


def names(value: Any) -> tuple[str, ...]:
    """Read a list of unique names, and sort it."""
    fix = "write a list, such as [app]"
    value = [*map(digits_as_text, items(value, fix))]
    if not all(isinstance(name, str) for name in value):
        raise InvalidValue(f"{format_value(value)} is not a list of text", fix)
    if len(set(value)) < len(value):
        raise InvalidValue(f"{format_value(value)} has a duplicate name", "write each name once")
    return tuple(sorted(value))


def scopes(value: Any) -> tuple[str, ...]:
    """Read the names or prefixes of Patroni's scopes, and sort them."""
    fix = Text("name each scope as {etcd-cluster:status} does, such as [main]")
    entries = [*map(digits_as_text, items(value, fix))]
    for entry in entries:
        is_text = isinstance(entry, str) and entry.isprintable()
        if not is_text or "*" in entry or entry.strip("/ ").lower() in {"", "true", "false"}:
            raise InvalidValue(f"{format_value(entry)} is not a scope of Patroni", fix)
    return tuple(sorted({entry.strip() for entry in entries}))


def key(value: Any) -> str:
    """Read a non-empty key in etcd, of printable characters."""
    key_ = prefix(value)
    if not key_:
        raise InvalidValue("it is empty", "write the key, such as /app/settings")
    return key_


def prefix(value: Any) -> str:
    """Read a prefix of keys in etcd; empty for all keys."""
    if not isinstance(value := digits_as_text(value), str):
        raise not_text_error(value)
    if not value.isprintable():
        raise InvalidValue(
            f"{format_value(value)} has non-printable characters", "use printable ones"
        )
    return require_not_from_date(value)


def key_range(value: Any) -> tuple[str, str]:
    """Read the first key of a range, and the first key after it."""
    fix = "write the first key of the range and the first one after it, such as [/a, /b]"
    if not is_list(value) or len(value) != 2:  # noqa: PLR2004
        raise InvalidValue(f"{format_value(value)} is not a list of two keys", fix)
    first, end = key(value[0]), key(value[1])
    if first.encode() >= end.encode():
        raise InvalidValue(f"{format_value(first)} does not come before {format_value(end)}", fix)
    return first, end


def cert_logins(value: Any) -> bool | str:
    """Read true, false or `prepare`."""
    if is_spelling_of(value, PREPARE):
        return PREPARE
    try:
        return boolean(value)
    except InvalidValue:
        problem = f"{format_value(value)} is not one of true, false, {PREPARE}"
        raise InvalidValue(problem, f"write true, false or {PREPARE}") from None
