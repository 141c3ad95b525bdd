"""The part of YAML that configuration files of etcd use: a node may not have PyYAML.

Scalars are text; a missing one is empty. Anchors, tags and scalars of several lines are refused.
"""

from __future__ import annotations

import json
import re
from typing import Any

_QUOTED = r""""(?:[^"\\]|\\.)*"|'(?:[^']|'')*'"""
_CONTENT = re.compile(rf"(?:(?<![^\s\[{{,:])(?:{_QUOTED})|[^\s#]|(?<=\S)#|\s)*")
"""A line without its comment."""
_ENTRY = re.compile(rf"({_QUOTED}|[\w.-]+)\s*:(?:\s+(.*))?")
_TOKEN = re.compile(rf"{_QUOTED}|[\[\]{{}},:]|(?:[^\s\[\]{{}},:]|:(?=\S)| +(?=[^\s\[\]{{}},]))+")
_WORDS = {
    spelling: value
    for value, words in (("", "null ~"), ("true", "true yes on"), ("false", "false no off"))
    for word in words.split()
    for spelling in (word, word.title(), word.upper())
}
"""YAML 1.1's spellings of null, true and false, which etcd accepts, each with its plain form."""


def parse(text: str) -> dict[str, Any]:
    """Parse a file's mapping. Raises ValueError with a line's number, never its content."""
    lines = []
    for number, line in enumerate(text.lstrip("\ufeff").splitlines(), 1):
        match = _CONTENT.match(line)
        content = match[0].rstrip() if match else ""
        if content and content not in {"---", "..."}:
            lines.append((number, len(content) - len(content.lstrip()), content.strip()))
    reader = _Reader(lines)
    try:
        document = reader.block(0)
        if reader.lines or not isinstance(document, dict):
            reader.take()
            raise ValueError
    except (ValueError, IndexError, RecursionError):
        raise ValueError(f"line {reader.number} is not plain YAML") from None
    return document


class _Reader:
    def __init__(self, lines: list[tuple[int, int, str]]) -> None:
        """Start at the first of `lines`, each of which has number, indentation and content."""
        self.lines = lines
        self.number = 1

    def take(self) -> str:
        self.number, _, content = self.lines.pop(0)
        return content

    def block(self, least: int) -> Any:
        """Take the value on the next lines, if they are indented by at least `least`."""
        if not self.lines:
            return ""
        _, indent, content = self.lines[0]
        # YAML allows a list at the same indentation as its key, so accept one column less.
        if content.startswith("- ") and indent >= least - 1:
            items = []
            while self.lines and self.lines[0][1] == indent and self.lines[0][2].startswith("- "):
                items.append(self._inline(self.take()[2:].strip()))
            return items
        if indent < least:
            return ""
        if not _ENTRY.fullmatch(content):
            return self._inline(self.take())
        mapping = {}
        while self.lines and self.lines[0][1] == indent:
            entry = _ENTRY.fullmatch(self.take())
            if entry is None:
                raise ValueError
            value = self._inline(entry[2]) if entry[2] else self.block(indent + 1)
            mapping[_scalar(entry[1])] = value
        return mapping

    def _inline(self, text: str) -> Any:
        if text[0] not in "[{":
            return _scalar(text)
        tokens = _tokens(text)
        depth = _count_open_brackets(tokens)
        while depth > 0:
            more = _tokens(self.take())
            tokens += more
            depth += _count_open_brackets(more)
        return _take_flow_value(tokens)


def _count_open_brackets(tokens: list[str]) -> int:
    """Return how many more brackets and braces open than close."""
    return sum(map(tokens.count, "[{")) - sum(map(tokens.count, "]}"))


def _tokens(text: str) -> list[str]:
    tokens = []
    while text := text.lstrip():
        match = _TOKEN.match(text)
        if match is None:
            raise ValueError
        tokens.append(match[0].strip())
        text = text[match.end() :]
    return tokens


def _take_flow_value(tokens: list[str]) -> Any:
    """Take one value in brackets or braces, or a scalar."""
    first = tokens.pop(0)
    if first not in {"[", "{"}:
        return _scalar(first)
    keys, values = [], []
    while tokens[0] not in {"]", "}"}:
        if first == "{":
            keys.append(_scalar(tokens.pop(0)))
            if tokens.pop(0) != ":":
                raise ValueError
        values.append(_take_flow_value(tokens))
        if tokens[0] == ",":
            tokens.pop(0)
    tokens.pop(0)
    return dict(zip(keys, values)) if first == "{" else values


def _scalar(text: str) -> str:
    if re.fullmatch(_QUOTED, text):
        return str(json.loads(text)) if text[0] == '"' else text[1:-1].replace("''", "'")
    if text[0] in "&*!|>\"'":
        raise ValueError
    return _WORDS.get(text, text)
