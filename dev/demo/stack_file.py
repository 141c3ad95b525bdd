"""The servers' client in a stack file of the lab. All other lines stay as they are."""

from __future__ import annotations

import re
import textwrap
from collections.abc import Sequence
from typing import NamedTuple

import yaml

from dev.clients.patroni_layouts import DEBIAN
from dev.lab import LabError

NUMBERS = (40, 41)
"""The servers follow the nodes that members and the monitor can have. scripts/lab.sh knows them."""
LAYOUT = DEBIAN
"""Their Patroni reads a single file, as most do."""

_SERVER = re.compile(rf"^[^#\n]*\b10\.\d+\.\d+\.({'|'.join(map(str, NUMBERS))})\b", re.MULTILINE)
_NAME = "pg-main"
_VARS = ("config", "etcd:inventory", "etcd", "vars")
_CLIENTS = "etcd_clients"


class _Entry(NamedTuple):
    column: int
    lines: range


def with_client(text: str, addresses: Sequence[str]) -> str:
    """Add the client, unless the text names a server. Raises LabError if it has no place."""
    if _SERVER.search(text):
        return text
    fields = (
        f"kind: patroni\nprefix: /pg/main/\nhosts: [{', '.join(addresses)}]\n"
        f"config: {LAYOUT.file}\n"
    )
    added = f"{_NAME}:\n{textwrap.indent(fields, '  ')}"
    siblings = _entries(text, _VARS)
    if _CLIENTS in siblings:
        siblings = _entries(text, (*_VARS, _CLIENTS))
    else:
        added = f"{_CLIENTS}:\n{textwrap.indent(added, '  ')}"
    if not siblings or _NAME in siblings:
        raise LabError(
            f"Patroni's client cannot be added to this stack file. Give a client in {_CLIENTS}"
            f" these fields, and try again:\n{fields}"
        )
    lines, last = text.splitlines(), [*siblings.values()][-1]
    lines.insert(last.lines.stop, textwrap.indent(added, " " * last.column).rstrip())
    return "\n".join([*lines, ""])


def without_client(text: str) -> str:
    """Remove the clients that name a server, also if they were edited or renamed."""
    lines, clients = text.splitlines(keepends=True), _entries(text, (*_VARS, _CLIENTS)).values()
    ours = [each for each in clients if any(_SERVER.search(lines[row]) for row in each.lines)]
    if ours and len(ours) == len(clients):
        ours = [_entries(text, _VARS)[_CLIENTS]]
    removed = {row for each in ours for row in each.lines}
    return "".join(line for row, line in enumerate(lines) if row not in removed)


def _entries(text: str, path: Sequence[str]) -> dict[str, _Entry]:
    """Return the entries of the block mapping at a path; none if anything else is there."""
    try:
        children = _children(yaml.compose(text))
    except yaml.YAMLError:
        return {}
    for name in path:
        children = _children(next((value for key, value in children if key.value == name), None))
    return {
        key.value: _Entry(key.start_mark.column, range(key.start_mark.line, _end(value)))
        for key, value in children
    }


def _children(node: yaml.Node | None) -> list[tuple[yaml.Node, yaml.Node]]:
    return node.value if isinstance(node, yaml.MappingNode) and not node.flow_style else []


def _end(node: yaml.Node) -> int:
    """Return the line after a value. The mark of a block would include the comments below it."""
    if isinstance(node, yaml.CollectionNode) and not node.flow_style:
        last = node.value[-1]
        return _end(last[1] if isinstance(node, yaml.MappingNode) else last)
    return int(node.end_mark.line) + bool(node.end_mark.column)
