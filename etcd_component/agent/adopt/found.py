"""The document that `etcd-node inspect` prints, and the request that it reads."""

from __future__ import annotations

import json
from dataclasses import asdict, dataclass, field
from typing import TYPE_CHECKING, Any

from etcd_component.agent.decide.found import Access, Found, Installed, Port
from etcd_component.agent.decide.permissions import Permission
from etcd_component.etcd_api.members import Member

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

__all__ = ["KEY", "Found", "Request", "decode", "encode"]

KEY = "running"


@dataclass(frozen=True)
class Request:
    """The logins to try, which go to standard input as JSON."""

    root_password: str = field(default="", repr=False)
    """Empty: that of Pigsty's file, if there is one."""
    passwords: dict[str, str] = field(default_factory=dict, repr=False)
    """Of other users, by name."""
    cluster_id: int = 0
    """The only cluster that gets these passwords; 0 for any."""
    reveal: bool = False
    """Whether to return root's password."""


def encode(members: Iterable[Found]) -> str:
    """The document, on one line."""
    return json.dumps({KEY: [asdict(found) for found in members]})


def decode(document: Mapping[str, Any]) -> tuple[Found, ...]:
    """The members in a document. Raises KeyError or TypeError if it is not one of `encode`."""
    return tuple(map(_found, document[KEY]))


def _found(record: Mapping[str, Any]) -> Found:
    access, installed = record["access"], record["installed"]
    users = {name: tuple(roles) for name, roles in access["users"].items()}
    roles = {
        name: tuple(Permission(**each) for each in permissions)
        for name, permissions in access["roles"].items()
    }
    return Found(
        **_fields(
            record,
            client=Port(**_fields(record["client"])),
            peer=Port(**_fields(record["peer"])),
            members=tuple(Member(**_fields(member)) for member in record["members"]),
            access=Access(**_fields(access, users=users, roles=roles)),
            installed=installed and Installed(**_fields(installed)),
        )
    )


def _fields(record: Mapping[str, Any], **decoded: Any) -> dict[str, Any]:
    plain = {key: tuple(each) if isinstance(each, list) else each for key, each in record.items()}
    return {**plain, **decoded}
