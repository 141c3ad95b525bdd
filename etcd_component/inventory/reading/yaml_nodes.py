"""Parses YAML into nodes that know their lines, and converts nodes to values.

Scalars are read as in YAML 1.2 and by Pulumi: only `true` and `false` are booleans. Values that
YAML 1.2 and Pulumi read differently, such as `010`, stay text. Keys are always text.
"""

import itertools
import re
from collections.abc import Callable, Iterable, Sequence
from typing import Any, Final, NamedTuple

import yaml

from etcd_component.inventory.reading import limits
from etcd_component.inventory.reading.limits import MAX_DEPTH, TEXT_PER_VALUE, Budget
from etcd_component.inventory.values import Foreign, Uncut, Verbatim
from etcd_component.shared.values.yaml_tabs import TabsAsSpaces

_YAML: Final = "tag:yaml.org,2002:"
_QUOTE: Final = "use text as the key; quote a value that begins with {{"
_CHARACTER: Final = "write the character itself"
_MERGE: Final = f"{_YAML}merge"
_SURROGATE: Final = re.compile(r"[\ud800-\udfff]")
_NUMBER: Final = re.compile(r"[-+]?(?:0|[1-9][0-9]{0,18})(?P<fraction>\.[0-9]{1,18})?")
_TEXT: Final = f"{_YAML}str"
_WORDS: Final = {
    **dict.fromkeys(["true", "True", "TRUE", "false", "False", "FALSE"], f"{_YAML}bool"),
    **dict.fromkeys(["~", "null", "Null", "NULL", ""], f"{_YAML}null"),
    "<<": _MERGE,
}
"""The YAML tag of each unquoted word that is not a string."""


IsForeign = Callable[[Sequence[str]], bool]
"""Whether the keys from the top of a file lead into a variable of another program."""


class Unreadable(Exception):  # noqa: N818 - the domain's word
    """YAML that is not accepted, with its line (from 1)."""

    def __init__(self, line: int, problem: str, fix: str) -> None:
        """Keep the line, what is wrong and how to fix it."""
        super().__init__(line, problem, fix)
        self.line = line
        self.problem = problem
        self.fix = fix


def compose(
    content: str, budget: Budget | None = None, is_foreign: IsForeign = lambda _: False
) -> yaml.Node | None:
    """Parse a text with one YAML document, and deduct its values from `budget`; None if empty.

    Raises yaml.YAMLError for invalid syntax; Unreadable for invalid anchors and escapes, a second
    document, and where a limit is exceeded.
    """
    parser = _Parser(content)
    try:
        return _Composer(budget or Budget(), is_foreign).document(parser)
    except (ValueError, OverflowError):
        problem = "an escape is not a valid character"
        raise Unreadable(parser.line + 1, problem, _CHARACTER) from None


class _Parser(TabsAsSpaces, yaml.SafeLoader):
    """PyYAML's parser in Python. The faster one, libyaml, is missing from some installations."""


class _Anchored(NamedTuple):
    """A node with an anchor, and the values and levels that each of its aliases adds."""

    node: yaml.Node
    values: int
    levels: int


class _Composer:
    """Composes nodes from a parser's events, and stops at the first event past a limit."""

    def __init__(self, budget: Budget, is_foreign: IsForeign) -> None:
        self._budget, self._is_foreign = budget, is_foreign
        self._keys: list[str] = []
        """The key path of the node that is being composed."""
        self._is_counted = True
        """Whether the current node counts against the limit `limits.MAX_VALUES`.

        False inside a variable of another program.
        """
        self._deepest = 0
        self._anchors: dict[str, _Anchored | None] = {}
        """The anchored nodes by anchor; None while a node is still being composed."""

    def document(self, parser: Any) -> yaml.Node | None:
        events: Any = iter(parser.get_event, None)
        root = None
        for event in events:
            if isinstance(event, yaml.DocumentStartEvent):
                node = self._node(next(events), events, 0)
                if root and node.value != "":
                    fix = "keep one document, without a second ---"
                    raise Unreadable(_line(event), "the file has a second document", fix)
                root = root or node
        return root

    def _node(self, event: Any, events: Iterable[Any], depth: int) -> yaml.Node:
        anchor = event.anchor
        if anchor is None:
            return self._new_node(event, events, depth)
        if isinstance(event, yaml.AliasEvent):
            return self._alias(event, depth)
        if anchor in self._anchors:
            raise Unreadable(_line(event), "duplicate anchor", "give each anchor a unique name")
        self._anchors[anchor] = None
        left, deepest, self._deepest = self._budget.expanded, self._deepest, depth
        node = self._new_node(event, events, depth)
        self._anchors[anchor] = _Anchored(node, left - self._budget.expanded, self._deepest - depth)
        self._deepest = max(deepest, self._deepest)
        return node

    def _alias(self, event: Any, depth: int) -> yaml.Node:
        if event.anchor not in self._anchors:
            fix = "define its anchor above, or put a text that begins with * in quotes"
            raise Unreadable(_line(event), "an alias has no anchor", fix)
        if (anchored := self._anchors[event.anchor]) is None:
            problem = f"the anchor &{event.anchor} contains its own alias"
            raise Unreadable(_line(event), problem, "write the value itself")
        self._count(event, 1, depth + anchored.levels, anchored.values)
        return anchored.node

    def _new_node(self, event: Any, events: Iterable[Any], depth: int) -> yaml.Node:
        tag, mark = None if event.tag == "!" else event.tag, event.start_mark
        if isinstance(event, yaml.ScalarEvent):
            text = (
                event.value
                if event.value.isascii()
                else _join_surrogates(event.value, _line(event))
            )
            self._count(event, 1 + len(text) // TEXT_PER_VALUE, depth)
            if not tag and event.implicit[0]:
                tag = f"{_YAML}int" if _NUMBER.fullmatch(text) else _WORDS.get(text)
            return yaml.ScalarNode(tag or _TEXT, text, mark, None, event.style or None)
        self._count(event, 1, depth + 1)
        children: list[yaml.Node] = []
        has_keys = self._is_counted and isinstance(event, yaml.MappingStartEvent)
        for child in events:
            if isinstance(child, yaml.CollectionEndEvent):
                break
            if has_keys and len(children) % 2:
                children.append(self._value(children[-1], child, events, depth + 1))
            else:
                children.append(self._node(child, events, depth + 1))
        if isinstance(event, yaml.SequenceStartEvent):
            return yaml.SequenceNode(tag or f"{_YAML}seq", children, mark)
        pairs = list(zip(children[::2], children[1::2], strict=True))
        return yaml.MappingNode(tag or f"{_YAML}map", pairs, mark, flow_style=event.flow_style)

    def _value(self, key: yaml.Node, event: Any, events: Iterable[Any], depth: int) -> yaml.Node:
        self._keys.append(key.value if isinstance(key, yaml.ScalarNode) else "")
        if self._is_foreign(self._keys):
            self._is_counted = False
            self._budget.values += 1  # Refund the key, which was already counted.
        node = self._node(event, events, depth)
        self._is_counted = True
        self._keys.pop()
        return node

    def _count(self, event: Any, values: int, depth: int, expanded: int = 0) -> None:
        left = self._budget
        left.values -= values if self._is_counted else 0
        left.expanded -= expanded or values
        if left.values < 0:
            problem = f"the limit of {limits.MAX_VALUES} keys and values is exceeded"
            raise Unreadable(_line(event), problem, limits.SPLIT)
        if left.expanded < 0:
            problem = (
                f"with aliases expanded, the limit of {limits.MAX_EXPANDED} values is exceeded"
            )
            raise Unreadable(_line(event), problem, f"use fewer aliases, or {limits.SPLIT}")
        if depth > self._deepest:
            self._deepest = depth
            if depth > MAX_DEPTH:
                raise Unreadable(_line(event), limits.TOO_DEEP, "use fewer levels")


def _join_surrogates(text: str, line: int) -> str:
    """Join surrogate pairs, which JSON's escapes produce. Raises Unreadable."""
    if not _SURROGATE.search(text):
        return text
    try:
        return text.encode("utf-16-le", "surrogatepass").decode("utf-16-le")
    except UnicodeDecodeError:
        raise Unreadable(line, "an escape is half a surrogate pair", _CHARACTER) from None


Duplicates = list[tuple[tuple[str, ...], int]]
"""Duplicate keys of mappings, each as its full key path and its line."""


def value_of(node: yaml.Node, duplicates: Duplicates, path: tuple[str, ...] = ()) -> Any:
    """Convert a node to a dict with text keys, a list, a scalar, None or Foreign.

    Text with Ansible's tag `!unsafe` is Verbatim. A repeated key is added to `duplicates`, and its
    last value is the one that is read. Raises Unreadable.
    """
    is_scalar = isinstance(node, yaml.ScalarNode)
    if is_scalar and node.tag == _TEXT:
        return node.value
    if node.tag.startswith("!"):
        return Verbatim(node.value) if is_scalar and node.tag == "!unsafe" else Foreign(node.tag)
    if isinstance(node, yaml.MappingNode):
        _check_tag(node, "map")
        return _mapping(node, duplicates, path)
    if isinstance(node, yaml.SequenceNode):
        _check_tag(node, "seq")
        return [value_of(child, duplicates, path) for child in node.value]
    _check_tag(node, "null", "bool", "int", "float", "merge")
    return scalar(node)


def _mapping(node: yaml.MappingNode, duplicates: Duplicates, path: tuple[str, ...]) -> Any:
    seen = set()
    for key, _ in node.value:
        if key.tag != _MERGE and isinstance(key, yaml.ScalarNode):
            if key.value in seen:
                duplicates.append(((*path, key.value), _line(key)))
            seen.add(key.value)
    read = {key: value_of(child, duplicates, (*path, key)) for key, child in entries(node).items()}
    if len(read) == 1 and isinstance(unsafe := read.get("__ansible_unsafe"), str):
        # Ansible's JSON writes the tag `!unsafe` as this key, so read it like the tag.
        return Verbatim(unsafe)
    has_variables = any(key.startswith(("etcd_", "ansible_")) for key in read)
    return Uncut(read) if has_variables and not _may_be_cut(node) else read


def _may_be_cut(node: yaml.MappingNode) -> bool:
    """Return whether a comma may have cut a value short, as in `{a: x,y}`.

    That is so if the mapping is in braces, and a key without a value follows an unquoted value.
    """
    plain = (
        child.value if isinstance(child, yaml.ScalarNode) and not child.style else None
        for _, child in node.value
    )
    return bool(node.flow_style) and any(a and b == "" for a, b in itertools.pairwise(plain))


def entries(node: yaml.MappingNode) -> dict[str, yaml.Node]:
    """Return a mapping's child nodes by key, including those of `<<`. Raises Unreadable."""
    merged: dict[str, yaml.Node] = {}
    own: dict[str, yaml.Node] = {}
    for key, value in node.value:
        if key.tag == _MERGE:
            sources = value.value if isinstance(value, yaml.SequenceNode) else [value]
            for source in sources:
                if not isinstance(source, yaml.MappingNode):
                    fix = "use the alias of a mapping, such as `<<: *defaults`"
                    raise Unreadable(_line(source), "<< can only merge a mapping", fix)
                # Earlier sources override later ones.
                for name, child in entries(source).items():
                    merged.setdefault(name, child)
        elif isinstance(key, yaml.ScalarNode):
            own[key.value] = value
        else:
            raise Unreadable(_line(key), "a key is a mapping or list", _QUOTE)
    return {**merged, **own}


def scalar(node: yaml.Node) -> str | int | float | bool | None:
    """Return the value of a scalar node; a number only if its notation is unambiguous."""
    text: str = node.value
    kind = node.tag.removeprefix(_YAML)
    if kind == "null":
        return None
    if kind == "bool" and text.lower() in {"true", "false"}:
        return text.lower() == "true"
    value = number(text) if kind in {"int", "float"} else None
    return text if value is None else value


def number(text: str) -> int | float | None:
    """Parse a decimal number. Return None if the text is not a number, or is ambiguous."""
    match = _NUMBER.fullmatch(text)
    if match is None:
        return None
    if not match["fraction"]:
        return int(text)
    value = float(text)
    if str(value) != text:
        return None  # Leave it as text: 3.10 may be a version, and would become 3.1.
    return int(value) if value.is_integer() else value


def _check_tag(node: yaml.Node, *kinds: str) -> None:
    if node.tag.removeprefix(_YAML) not in kinds:
        is_standard = re.fullmatch(rf"{_YAML}(set|omap|pairs|binary|timestamp|python/.*)", node.tag)
        # Name only a standard tag, because any other may be a password that begins with `!`.
        tag = node.tag.replace(_YAML, "!!") if is_standard else "on this line"
        fix = "delete it, or put a text that begins with ! in quotes"
        raise Unreadable(_line(node), f"the tag {tag} is not supported", fix)


def _line(node: Any) -> int:
    return int(node.start_mark.line) + 1
