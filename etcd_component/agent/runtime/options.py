"""Parsing the command line into a typed value."""

from __future__ import annotations

import re
from dataclasses import dataclass, fields
from typing import TYPE_CHECKING, Any

from etcd_component.agent.system.output import refuse

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence


@dataclass(frozen=True)
class Grant:
    """A permission on the command line: access, scope, and one key or both ends of a range."""

    access: str
    """read, write or readwrite."""
    scope: str
    """key, prefix or range."""
    keys: tuple[str, ...]


@dataclass(frozen=True)
class Options:
    """The options of all commands, with their defaults. Each command accepts some of them."""

    owner: str = ""
    """The stack; empty for commands typed by people."""
    name: str = ""
    instance: str = ""
    cluster: str = "etcd"
    names_cluster: bool = False
    """Whether --cluster was specified."""
    rejoin: int = 0
    repair: int = 0
    restored: int = 0
    """The number of the last restore. Raising it runs all commands again."""
    address: str = ""
    client_port: int = 2379
    peer_port: int = 2380
    data: str = ""
    method: str = "archive"
    clock: int = 0
    """The clock of the machine that runs Pulumi, in seconds since 1970; 0 if unknown."""
    quota: int = 0
    """The maximum size of the database in bytes; 0 if unknown."""
    peers: str = ""
    founders: str = ""
    token: str = ""
    learner: bool = False
    version: str = ""
    url: str = ""
    archive: str = ""
    sha256_amd64: str = ""
    sha256_arm64: str = ""
    to: str = ""
    lost: str = ""
    revoked: tuple[str, ...] = ()
    textfile: str = ""
    save: bool = False
    scheduled: bool = False
    change: str = ""
    """The change that a backup precedes; only informative."""
    number: int = 0
    """The number of a restore."""
    source: str = ""
    """The name of a backup or of kept data, or `latest`."""
    request: str = ""
    """A digest of the `from` of a restore."""
    seed: str = ""
    """The instance that a restore begins with."""
    file: str = ""
    """An uploaded snapshot, relative to the login's home."""
    remove: bool = False
    remove_data: bool = False
    remove_software: bool = False
    no_final_snapshot: bool = False
    safeguard: bool = False
    yes: bool = False
    role_grants: tuple[tuple[str, Grant], ...] = ()
    """Pairs of a role and one of its permissions."""
    user_roles: tuple[tuple[str, str], ...] = ()
    """Pairs of a user and one of its roles."""
    roles: tuple[str, ...] = ()
    users: tuple[str, ...] = ()
    listen: str = ""
    port: int = 8428
    alerts_port: int = 8880
    kind: str = ""
    of: str = ""
    after: str = ""
    directory: str = ""
    revision: int = 0
    size: int = 0
    """The number of bytes that follow on standard input."""

    @property
    def meant(self) -> str:
        """The instance that the command applies to; empty if none is specified."""
        return self.instance or self.name


_LISTS = {"--role": "roles", "--user": "users", "--revoked": "revoked"}
_NAME = re.compile(r"[A-Za-z0-9_.@][A-Za-z0-9_.@-]*")


def parse(command: str, argv: Sequence[str], allowed: Sequence[str]) -> Options:
    """Parse the options of a command; `allowed` are their names. Raises Refusal."""
    kinds = {field.name: str(field.type) for field in fields(Options)}
    values: dict[str, Any] = {}
    remaining = iter(argv)
    for word in remaining:
        name = word[2:].replace("-", "_")
        if not word.startswith("--") or word[2:] not in allowed:
            refuse(f"`{command}` has no option `{word}`")
        if word == "--role-grant":
            grant = (_name(word, "role", remaining), _grant(word, remaining))
            values["role_grants"] = (*values.get("role_grants", ()), grant)
        elif word == "--user-role":
            both = (_name(word, "user", remaining), _name(word, "role", remaining))
            values["user_roles"] = (*values.get("user_roles", ()), both)
        elif word in _LISTS:
            value = _value(word, remaining)
            if word != "--revoked":
                check_name(word[2:], value)
            values[_LISTS[word]] = (*values.get(_LISTS[word], ()), value)
        elif kinds[name] == "bool":
            values[name] = True
        elif kinds[name] == "int":
            values[name] = _number(word, _value(word, remaining))
        else:
            values[name] = _value(word, remaining)
    return Options(**values, names_cluster="cluster" in values)


def check_name(what: str, name: str) -> None:
    """Raises Refusal if this is not a valid name of a user or role."""
    if not _NAME.fullmatch(name):
        refuse(f"`{name}` is not the name of a {what}")


def _grant(word: str, remaining: Iterator[str]) -> Grant:
    access = next(remaining, "")
    if access not in {"read", "write", "readwrite"}:
        refuse(f"the access of a role is read, write or readwrite, not `{access}`")
    scope = next(remaining, "")
    keys = [
        key
        for _ in range(2 if scope == "range" else 1)
        if (key := next(remaining, None)) is not None
    ]
    if scope not in {"", "key", "prefix", "range"}:
        refuse(f"a permission is for a key, a prefix or a range, not for a `{scope}`")
    if not scope or len(keys) < (2 if scope == "range" else 1):
        refuse(f"the option {word} needs key KEY, prefix PREFIX or range FIRST END")
    return Grant(access, scope, tuple(keys))


def _name(word: str, what: str, remaining: Iterator[str]) -> str:
    name = _value(word, remaining)
    check_name(what, name)
    return name


def _value(word: str, remaining: Iterator[str]) -> str:
    value = next(remaining, None)
    if value is None:
        refuse(f"the option {word} needs a value")
    return value


def _number(word: str, value: str) -> int:
    if not re.fullmatch("[0-9]+", value):
        refuse(f"{word} needs a number, not `{value}`")
    return int(value)
