"""Editing of single keys in a YAML text, preserving all other bytes.

No error message quotes the text, because it may contain passwords.
"""

from __future__ import annotations

import contextlib
import functools
import json
import re
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from yaml.events import (
    AliasEvent,
    CollectionEndEvent,
    CollectionStartEvent,
    MappingStartEvent,
    ScalarEvent,
)
from yaml.loader import SafeLoader

from etcd_component.guest.files.yaml_load import document, line_number, load, section
from etcd_component.shared.io.output import Refusal


class _Node(NamedTuple):
    """A value with its position in the text. PyYAML's own nodes lack the position of an alias."""

    event: Any
    start: int
    end: int
    children: tuple[_Node, ...] = ()

    def entry(self, name: str) -> tuple[_Node, _Node] | None:
        """Return a key with its value. Of two equal keys the last one counts."""
        pairs = zip(self.children[::2], self.children[1::2])
        return {getattr(key.event, "value", None): (key, value) for key, value in pairs}.get(name)

    @property
    def is_block_scalar(self) -> bool:
        return getattr(self.event, "style", None) in {"|", ">"}

    def walk(self) -> Iterator[_Node]:
        yield self
        for child in self.children:
            yield from child.walk()


def entries(text: str) -> list[tuple[str, int, int]]:
    """Return each top-level key of a valid text, with its first and its last line."""
    nodes = _parse(text).children if document(text, "") else ()
    return [
        (
            text[key.start : key.end].strip("'\""),
            line_number(text, key.start),
            line_number(text, value.end),
        )
        for key, value in zip(nodes[::2], nodes[1::2])
    ]


def set_values(text: str, path: Sequence[str], values: Mapping[str, Any], name: object) -> str:
    """Return the text with these values set in the section at `path`; None deletes a key.

    All comments are kept. Raises Refusal if the edit would change any other value.
    """
    before = load(text, name, may_be_empty=True)
    present = section(before, *path)
    changes = {
        key: value
        for key, value in values.items()
        if (key in present if value is None else present.get(key) != value)
    }
    if not changes:
        return text
    stuck = []
    # Suppress all errors and raise the Refusal below instead, because the text of an error may
    # quote a password.
    with contextlib.suppress(Exception):
        new = text
        if document(text, name) is None:
            new += f"{_newline(text)}{[*path, *changes][0]}:{_newline(text)}"
        for key, value in changes.items():
            new = _with_key(new, [*path, key], value)
        if load(new, name) == _expected_values(before, path, changes):
            return new
        stuck = [key for key in section(load(new, name), *path) if changes.get(key, "") is None]
    has_anchors = before and any(node.event.anchor for node in _parse(text).walk())
    form = "without YAML anchors" if has_anchors else "as `key: value` on a line that ends with LF"
    raise Refusal(
        f"{name} was left alone, because {', '.join(stuck or changes)} cannot be changed there"
        f" without changing other settings. Fix: write each of these keys {form}"
    )


def _expected_values(
    values: dict[str, Any], path: Sequence[str], changes: Mapping[str, Any]
) -> Any:
    if path:
        return {**values, path[0]: _expected_values(section(values, path[0]), path[1:], changes)}
    deleted = {key for key, value in changes.items() if value is None}
    return {key: value for key, value in {**values, **changes}.items() if key not in deleted}


@functools.lru_cache(maxsize=2)
def _parse(text: str) -> _Node:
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
    root = mapping = _parse(text)
    rest = list(path)
    while entry := mapping.entry(rest[0]):
        key, old = entry
        del rest[0]
        if not rest:
            text = _expand_aliases(text, root, old)
            if value is not None:
                return _restore_comments(text, _replace_value(text, key, old, value), key)
            # Delete the key, and then repeat the deletion, because the mapping may have the key
            # twice.
            text = _restore_comments(text, _without_entry(text, mapping, key, old), key)
            return _with_key(text, path, None)
        if isinstance(old.event, MappingStartEvent):
            mapping = old
            continue
        merge = f"<<: *{old.event.anchor}" if isinstance(old.event, AliasEvent) else ""
        new = f"{text[: key.end]}: {{{merge}}}{text[old.end :]}"
        return _with_key(_restore_comments(text, new, key), path, value)
    return text if value is None else _add_key(text, mapping, rest, value)


def _restore_comments(before: str, after: str, key: _Node) -> str:
    """Reinsert the comments that the change of a key has removed, above the key's line."""
    lost = Counter(_comments(before)) - Counter(_comments(after))
    at, indent = _line_start(before, key.start), " " * key.event.start_mark.column
    lines = "".join(f"{indent}{comment}{_newline(before)}" for comment in lost.elements())
    return after[:at] + lines + after[at:]


def _comments(text: str) -> list[str]:
    outside, at = [], 0
    for node in _parse(text).walk():
        if isinstance(node.event, ScalarEvent):
            start = _line_end(text, node.start) if node.is_block_scalar else node.start
            outside.append(text[at:start])
            at = max(start, node.end)
    return re.findall(r"#[^\r\n]*", "\n".join([*outside, text[at:]]))


def _expand_aliases(text: str, root: _Node, old: _Node) -> str:
    """Expand later aliases of a value that is about to change, so that they keep the old value."""
    anchors = {
        node.event.anchor: node for node in old.walk() if not isinstance(node.event, AliasEvent)
    }
    for node in reversed([*root.walk()]):
        if node.start >= old.end and node.event.anchor and node.event.anchor in anchors:
            source = anchors[node.event.anchor]
            value = SafeLoader(text[source.start : source.end]).get_single_data()
            text = text[: node.start] + _flow(value) + text[node.end :]
    return text


def _replace_value(text: str, key: _Node, old: _Node, value: Any) -> str:
    if isinstance(value, list) and old.children and not old.event.flow_style:
        first = old.children[0]
        dash = _newline(text) + text[_line_start(text, first.start) : first.start]
        # An item that stays keeps the comment on its line.
        kept = {
            item.event.value: text[item.start : _line_end(text, item.end)]
            for item in old.children
            if isinstance(item.event, ScalarEvent)
        }
        items = dash.join(kept.get(each, _flow(each)) for each in value)
        return text[: first.start] + items + text[_line_end(text, old.end) :]
    if old.start == old.end or old.children:
        return f"{text[: key.end]}: {_flow(value)}{text[old.end :]}"
    return text[: old.start] + _flow(value) + text[old.end :]


def _without_entry(text: str, mapping: _Node, key: _Node, old: _Node) -> str:
    if mapping.event.flow_style:
        head, (tail, commas) = text[: key.start], re.subn(r"\A\s*, *", "", text[old.end :])
        # JSON allows no comma after the last entry.
        return (head if commas else re.sub(r",(\s*)\Z", r" \1", head)) + tail
    return text[: _line_start(text, key.start)] + text[old.end :].partition("\n")[2]


def _add_key(text: str, mapping: _Node, path: Sequence[str], value: Any) -> str:
    if mapping.event.flow_style:
        for key in reversed(path[1:]):
            value = {key: value}
        at, comma = (mapping.children[-1].end, ", ") if mapping.children else (mapping.end - 1, "")
        return f"{text[:at]}{comma}{_flow(path[0])}: {_flow(value)}{text[at:]}"
    indent = _newline(text) + " " * mapping.children[0].event.start_mark.column
    lines = "".join(f"{indent}{'  ' * depth}{key}:" for depth, key in enumerate(path))
    *_, last = mapping.walk()
    if last.is_block_scalar and not re.search(r"\S\n\Z", last.event.value):
        # Insert the key at the start of the mapping, because a line after this block scalar would
        # change the scalar's trailing line breaks.
        at = mapping.children[0].start
        return f"{text[:at]}{lines.lstrip()} {_flow(value)}{indent}{text[at:]}"
    at = _line_end(text, mapping.end)
    return f"{text[:at]}{lines} {_flow(value)}{text[at:]}"


def _flow(value: Any) -> str:
    return json.dumps(value, ensure_ascii=False)


def _newline(text: str) -> str:
    return "\r\n" if "\r\n" in text else "\n"


def _line_start(text: str, at: int) -> int:
    return text.rfind("\n", 0, at) + 1 or int(text.startswith("\ufeff"))


def _line_end(text: str, at: int) -> int:
    return at + len(text[at:].partition("\n")[0].rstrip("\r"))
