"""A login that must work as soon as a restored cluster starts."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence


@dataclass(frozen=True)
class EtcdLogin:
    """A user with its secret and roles, which restored data must accept at once.

    Patroni demotes its primary as soon as its login fails, even in failsafe mode.
    """

    name: str
    secret: Mapping[str, str] = field(repr=False)
    """`password` or `hashedPassword`, as etcd's API takes it."""
    roles: Mapping[str, Sequence[Mapping[str, str]]]
    """The permissions of each role, as etcd's API takes them."""
