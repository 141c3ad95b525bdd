"""Clean nodes for a test, or what the last test has left on them."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any

import pytest

from dev.lab import Lab
from dev.lab.naming import FIRST_NUMBER
from dev.nodes.cleaning import clean_nodes
from tests.node.members import Done, Members

NODES = 5

_used = set(range(FIRST_NUMBER, FIRST_NUMBER + NODES))
"""The nodes on which a command ran since they were cleaned. At first, that is unknown."""


_reusable: dict[object, tuple[Members, object]] = {}
"""What the last test got from `reused`, and in which condition; empty if it took clean nodes."""


class WatchedLab(Lab):
    """Notes which nodes are used, so that only these are cleaned."""

    def exec(self, which: int | str, *command: str, **options: Any) -> Done:
        _used.add(self.naming.number(which))
        return super().exec(which, *command, **options)

    def exec_command(self, which: int | str, command: Sequence[str]) -> list[str]:
        _used.add(self.naming.number(which))
        return super().exec_command(which, command)


def clean_all(lab: Lab) -> None:
    """Have all nodes running, connected and clean."""
    _reusable.clear()
    clean_nodes(lab, _used)
    _used.clear()


def _condition(members: Members) -> object:
    return members.model, members.authority.bundle, {*members.revoked}, members.lab.nodes()


def reused(
    request: pytest.FixtureRequest,
    make: Callable[[], Members],
    is_intact: Callable[[Members], bool] = lambda _: True,
) -> Members:
    """For a fixture: what it gave to the last test, or else what `make` builds on clean nodes.

    Nothing is reused after a failure, in another file, with other settings or CAs, or with a node
    that is down or cut off.
    """
    key = (request.path, request.fixturename, request.session.testsfailed)
    if key in _reusable:
        members, condition = _reusable[key]
        members.waits = {}
        if _condition(members) == condition and is_intact(members):
            return members
    clean_all(request.getfixturevalue("lab"))
    members = make()
    _reusable[key] = members, _condition(members)
    return members
