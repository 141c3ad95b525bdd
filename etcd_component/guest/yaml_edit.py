"""Changing some keys of a YAML text, while its other bytes stay. No error quotes the text."""

from __future__ import annotations

import functools
import json
import re
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from yaml.events import AliasEvent, CollectionEndEvent, CollectionStartEvent, MappingStartEvent
from yaml.loader import SafeLoader

from etcd_component.shared.io.output import Refusal


class _Node(NamedTuple):
    """A value at its place in the text. PyYAML's own nodes lack the place of an alias."""

    event: Any
    start: int
    end: int
    children: tuple[_Node, ...] = ()

    def entry(self, name: str) -> tuple[_Node, _Node] | None:
        """Return a key with its value. Of two equal keys the last one counts."""
        pairs = zip(self.children[::2], self.children[1::2])
        return {getattr(key.event, "value", None): (key, value) for key, value in pairs}.get(name)

    def walk(self) -> Iterator[_Node]:
        yield self
        for child in self.children:
            yield from child.walk()


def load(text: str, name: object) -> dict[str, Any]:
    """Return the mapping in the text of the file `name`; do not change it. Raises Refusal."""
    try:
        value = _document(text)
    except Exception as error:  # noqa: BLE001 - a wrong date or tag raises one of many
        mark = getattr(error, "problem_mark", None)
        place = f" near line {mark.line + 1}" if mark else ""
        raise Refusal(f"{name} is not valid YAML{place}. Fix: correct it") from None
    if not isinstance(value, dict):
        raise Refusal(f"{name} has no settings. Fix: correct or delete it")
    return value


@functools.cache
def _document(text: str) -> Any:
    return SafeLoader(text).get_single_data()


def section(document: Any, *path: str) -> dict[str, Any]:
    """Return the mapping below these keys; empty if there is none."""
    for key in path:
        document = document.get(key) if isinstance(document, dict) else None
    return document if isinstance(document, dict) else {}


def edited(text: str, path: Sequence[str], values: Mapping[str, Any], name: object) -> str:
    """Return the text with these values in the section at `path`; None deletes a key.

    Raises Refusal unless all else reads as before.
    """
    before = load(text, name)
    present = section(before, *path)
    changes = {key: value for key, value in values.items() if present.get(key) != value}
    if not changes:
        return text
    try:
        for key, value in changes.items():
            text = _with_key(text, [*path, key], value)
        is_proved = load(text, name) == _expected(before, path, changes)
    except Exception:  # noqa: BLE001 - its text may quote a password
        is_proved = False
    if not is_proved:
        raise Refusal(
            f"{name} was left alone, because {', '.join(changes)} cannot be changed there without"
            " changing other settings. Fix: write each of these keys once, without YAML anchors"
        )
    return text


def _expected(document: dict[str, Any], path: Sequence[str], changes: Mapping[str, Any]) -> Any:
    if path:
        return {**document, path[0]: _expected(section(document, path[0]), path[1:], changes)}
    deleted = {key for key, value in changes.items() if value is None}
    return {key: value for key, value in {**document, **changes}.items() if key not in deleted}


def _parsed(text: str) -> _Node:
    loader: Any = SafeLoader(text)

    def node() -> _Node:
        event = loader.get_event()
        start, end = event.start_mark.index, event.end_mark.index
        if not isinstance(event, CollectionStartEvent):
            return _Node(event, start, start + len(text[start:end].rstrip()))
        children = []
        while not loader.check_event(CollectionEndEvent):
            children.append(node())
        end = loader.get_event().end_mark.index
        return _Node(event, start, end if event.flow_style else children[-1].end, tuple(children))

    while not loader.check_event(MappingStartEvent):
        loader.get_event()
    return node()


def _with_key(text: str, path: Sequence[str], value: Any) -> str:
    root = mapping = _parsed(text)
    rest = list(path)
    while entry := mapping.entry(rest[0]):
        key, old = entry
        del rest[0]
        if not rest:
            text = _without_aliases(text, root, old)
            if value is None:
                return _deleted(text, mapping, key, old)
            return _replaced(text, key, old, value)
        if isinstance(old.event, MappingStartEvent):
            mapping = old
            continue
        merge = f"<<: *{old.event.anchor}" if isinstance(old.event, AliasEvent) else ""
        return _with_key(f"{text[: key.end]}: {{{merge}}}{text[old.end :]}", path, value)
    return _added(text, mapping, rest, value)


def _without_aliases(text: str, root: _Node, old: _Node) -> str:
    """Write out later references to a value that is about to change, so that they keep theirs."""
    anchors = {
        node.event.anchor: node for node in old.walk() if not isinstance(node.event, AliasEvent)
    }
    for node in reversed([*root.walk()]):
        if node.start >= old.end and node.event.anchor and node.event.anchor in anchors:
            source = anchors[node.event.anchor]
            value = SafeLoader(text[source.start : source.end]).get_single_data()
            text = text[: node.start] + _flow(value) + text[node.end :]
    return text


def _replaced(text: str, key: _Node, old: _Node, value: Any) -> str:
    if isinstance(value, list) and old.children and not old.event.flow_style:
        first = old.children[0]
        dash = _newline(text) + text[_line_start(text, first.start) : first.start]
        return text[: first.start] + dash.join(map(_flow, value)) + text[old.end :]
    if old.start == old.end or old.children:
        return f"{text[: key.end]}: {_flow(value)}{text[old.end :]}"
    return text[: old.start] + _flow(value) + text[old.end :]


def _deleted(text: str, mapping: _Node, key: _Node, old: _Node) -> str:
    if mapping.event.flow_style:
        return text[: key.start] + re.sub(r"\A\s*, *", "", text[old.end :])
    return text[: _line_start(text, key.start)] + text[old.end :].partition("\n")[2]


def _added(text: str, mapping: _Node, path: Sequence[str], value: Any) -> str:
    if mapping.event.flow_style:
        for key in reversed(path[1:]):
            value = {key: value}
        at, comma = (mapping.children[-1].end, ", ") if mapping.children else (mapping.end - 1, "")
        return f"{text[:at]}{comma}{_flow(path[0])}: {_flow(value)}{text[at:]}"
    indent = _newline(text) + " " * mapping.children[0].event.start_mark.column
    lines = "".join(f"{indent}{'  ' * depth}{key}:" for depth, key in enumerate(path))
    at = mapping.end + len(text[mapping.end :].partition("\n")[0].rstrip("\r"))
    return f"{text[:at]}{lines} {_flow(value)}{text[at:]}"


def _flow(value: Any) -> str:
    return json.dumps(value, ensure_ascii=False)


def _newline(text: str) -> str:
    return "\r\n" if "\r\n" in text else "\n"


def _line_start(text: str, at: int) -> int:
    return text.rfind("\n", 0, at) + 1
