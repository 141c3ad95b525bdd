"""Permissions of roles, as ranges of keys in bytes."""

from __future__ import annotations

import base64
import os
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from etcd_component.etcd_api.auth import NO_END, key_range, prefix_end
from etcd_component.etcd_api.errors import UnexpectedAnswer

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from etcd_component.agent.decide.grant import Grant


@dataclass(frozen=True)
class Span:
    """A range of keys without its end; a single key if the end is empty."""

    key: bytes
    end: bytes = b""

    def __str__(self) -> str:
        key = _readable(self.key)
        if not self.end:
            return key
        if self.end == NO_END:
            return f"every key from {key}" if key else "every key"
        return (
            f"{key}..." if self.end == prefix_end(self.key) else f"{key} to {_readable(self.end)}"
        )

    def as_json(self) -> dict[str, str]:
        """The fields for a request."""
        fields = {"key": self.key, "range_end": self.end} if self.end else {"key": self.key}
        return {name: base64.b64encode(value).decode() for name, value in fields.items()}


@dataclass(frozen=True)
class Permission:
    """Access to a range of keys."""

    access: str
    """READ, WRITE or READWRITE."""
    span: Span

    def __str__(self) -> str:
        return f"{self.access.lower()} on {self.span}"

    def as_json(self) -> dict[str, str]:
        """The permission as a request has it."""
        return {"permType": self.access, **self.span.as_json()}


def desired(grants: Iterable[Grant]) -> list[Permission]:
    """The permissions that a command line grants.

    etcd stores one permission for each range, so several for the same range are merged.
    """
    accesses: dict[Span, str] = {}
    for grant in grants:
        span = Span(*key_range(grant.scope, *map(os.fsencode, grant.keys)))
        access = grant.access.upper()
        accesses[span] = access if accesses.get(span, access) == access else "READWRITE"
    return [Permission(access, span) for span, access in accesses.items()]


def parse_permissions(answer: Mapping[str, Any]) -> list[Permission]:
    """Parse the permissions in etcd's description of a role. Raises UnexpectedAnswer.

    etcd omits the type of a READ permission.
    """
    try:
        return [
            Permission(
                str(record.get("permType") or "READ"),
                Span(_decoded(record.get("key")), _decoded(record.get("range_end"))),
            )
            for record in answer.get("perm") or ()
        ]
    except (AttributeError, TypeError, ValueError):
        raise UnexpectedAnswer("the permissions cannot be read") from None


def _decoded(text: str | None) -> bytes:
    return base64.b64decode(text or "", validate=True)


def _readable(key: bytes) -> str:
    return key.replace(b"\0", b"").decode(errors="backslashreplace")
