"""The document that `etcd-node inspect` prints, and the request that it reads."""

from __future__ import annotations

import json
from dataclasses import asdict, dataclass, field
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterable

    from etcd_component.agent.decide.found import Found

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
