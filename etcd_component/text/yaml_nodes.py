"""Parses YAML into nodes that know their lines, and converts nodes to values.

This is the only YAML parser of the workstation. It is libyaml, as in Ansible, but only its events
are used: its own composer has no limits, and crashes on deep nesting.

Scalars are read as in YAML 1.2 and by Pulumi: only `true` and `false` are booleans. Values that
YAML 1.2 and Pulumi read differently, such as `010`, stay text. Keys are always text.
"""

import gc
import itertools
import re
import shlex
import sys
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from functools import lru_cache
from pathlib import Path
from typing import Any, Final, NamedTuple

import yaml

from etcd_component.model.errors import ConfigurationError, InvalidInventory
from etcd_component.text.input_text import UndecodableError, decode

MAX_VALUES: Final = 250_000
"""The maximum number of keys and values as written, without the variables of other programs."""
MAX_EXPANDED: Final = 1_000_000
"""The maximum number of all keys and values after YAML aliases are expanded."""
TEXT_PER_VALUE: Final = 100
"""A string counts as one more value for each run of this many characters."""
MAX_DEPTH: Final = 40
"""The maximum nesting of mappings and lists.

An ordinary inventory has six levels, and far deeper nesting would exhaust Python's stack.
"""

SPLIT: Final = "split the inventory among several stacks"
TOO_DEEP: Final = (
    f"mappings and lists are nested deeper than the limit of {MAX_DEPTH} levels",
    "use fewer levels",
)
"""The problem and its fix."""

_YAML: Final = "tag:yaml.org,2002:"
_QUOTE: Final = "use text as the key; quote a value that begins with {{"
_KNOWN_ERRORS: Final = {
    "Unicode character escape": (
        "an escape is not a valid character",
        "write the character itself",
    ),
    "unexpected ':'": (None, "write a space after the colon, or put the text in quotes"),
    "mapping values are not allowed": (
        None,
        "check the indentation and the colon of the line before, or quote a text with `: `",
    ),
}
"""By the words of libyaml's error: the problem, if those words are unclear, and the fix."""
_MERGE: Final = f"{_YAML}merge"
_NUMBER: Final = re.compile(r"[-+]?(?:0|[1-9][0-9]{0,18})(?P<fraction>\.[0-9]{1,18})?")
_TEXT: Final = f"{_YAML}str"
_WORDS: Final = {
    **dict.fromkeys(["true", "True", "TRUE", "false", "False", "FALSE"], f"{_YAML}bool"),
    **dict.fromkeys(["~", "null", "Null", "NULL", ""], f"{_YAML}null"),
    "<<": _MERGE,
}
"""The YAML tag of each unquoted word that is not a string."""
_BAD_TAG: Final = "YAML reads text that begins with ! as a tag", "write it in quotes"


IsForeign = Callable[[Sequence[str]], bool]
"""Whether the keys from the top of a file lead into a variable of another program."""


@dataclass(slots=True)
class Budget:
    """How many more keys and values the inventory and its variable files may have together."""

    values: int = MAX_VALUES
    expanded: int = MAX_EXPANDED

    @property
    def is_exceeded(self) -> bool:
        """Whether a file has been refused for exceeding one of these limits."""
        return min(self.values, self.expanded) < 0


@dataclass(frozen=True, slots=True)
class Foreign:
    """A YAML value with the tag of another program, such as `!vault`."""

    tag: str = field(repr=False)


class Verbatim(str):
    """Text in which `{{ }}` is not a Jinja expression, such as a generated password."""


class Uncut(dict[str, Any]):
    """Variables from a file in which no comma has cut a value short.

    In YAML's `{a: x,y}`, the comma ends the value and makes `y` a key. The parser returns this
    class if it has ruled that mistake out, so that no warning about it is given.
    """


class Unreadable(Exception):  # noqa: N818 - the domain's word
    """YAML that is not accepted, with its line (from 1)."""

    def __init__(self, line: int, problem: str, fix: str) -> None:
        """Keep the line, what is wrong and how to fix it."""
        super().__init__(line, problem, fix)
        self.line = line
        self.problem = problem
        self.fix = fix


class BadSyntax(Unreadable):
    """A text that is not YAML."""


def file_error(path: Path, problem: str, fix: str, line: int | None = None) -> InvalidInventory:
    """Return an error about a file, or about one of its lines."""
    location = str(path) if line is None else f"{path}, line {line}"
    return InvalidInventory([ConfigurationError(location, problem, fix)])


def require_libyaml() -> None:
    """Raise InvalidInventory if PyYAML was built without libyaml."""
    if not yaml.__with_libyaml__:
        fix = (
            f"install its wheel: `pip --python {shlex.quote(sys.executable)} install"
            " --force-reinstall --only-binary :all: pyyaml`. If this platform has none, install"
            " libyaml with its headers, and build PyYAML again"
        )
        raise InvalidInventory([ConfigurationError("PyYAML", "it was built without libyaml", fix)])


def read_pulumi_file(file: Path) -> Mapping[str, yaml.Node]:
    """Return the top-level nodes of a project or stack file by key. `value_of` accepts them all.

    The result is empty if the file cannot be opened or has no mapping, which Pulumi reports. Raises
    InvalidInventory if it cannot be parsed, because Pulumi accepts more, such as a second document.
    """
    try:
        # Skip a pipe: Pulumi has already drained it, and opening it may block.
        content = file.read_bytes() if file.is_file() else b""
    except OSError:
        return {}
    try:
        return _top_level_nodes(decode(content))
    except UndecodableError as error:
        raise file_error(file, str(error), error.fix, error.line) from None
    except Unreadable as error:
        raise file_error(file, error.problem, error.fix, error.line) from None


@lru_cache(maxsize=2)
def _top_level_nodes(text: str) -> Mapping[str, yaml.Node]:
    """Parse the project's or the stack's file once, although a run reads each several times."""
    if not isinstance(node := compose(text), yaml.MappingNode):
        return {}
    value_of(node, [])
    return entries(node)


def compose(
    content: str, budget: Budget | None = None, is_foreign: IsForeign = lambda _: False
) -> yaml.Node | None:
    """Parse a text with one YAML document, and deduct its values from `budget`; None if empty.

    Raises BadSyntax; Unreadable for invalid anchors, a second document, and where a limit is
    exceeded; InvalidInventory without libyaml.
    """
    require_libyaml()
    encoded, composer = content.encode(), _Composer(budget or Budget(), is_foreign)
    try:
        with _pausing_garbage_collection():
            return composer.document(yaml.CSafeLoader(encoded))
    except yaml.reader.ReaderError as error:
        line = encoded.count(b"\n", 0, error.position) + 1  # libyaml counts bytes.
        problem = f"the character {chr(error.character)!r} is not allowed in YAML"
        raise BadSyntax(line, problem, "delete it") from None
    except yaml.MarkedYAMLError as error:
        raise _syntax_error(encoded, error) from None
    except UnicodeDecodeError:  # The %XX escapes of a tag are not UTF-8.
        tag = re.search(rb"!\S*%[89a-fA-F]", encoded)
        raise BadSyntax(encoded.count(b"\n", 0, tag.start() if tag else 0) + 1, *_BAD_TAG) from None


@contextmanager
def _pausing_garbage_collection() -> Iterator[None]:
    """Keep the collector from searching the growing tree, which doubles a large file's time."""
    was_enabled = gc.isenabled()
    gc.disable()
    try:
        yield
    finally:
        if was_enabled:
            gc.enable()


def _syntax_error(encoded: bytes, error: Any) -> Unreadable:
    """Return libyaml's error with a fix. Its texts have nothing of the file."""
    mark, problem, fix = error.problem_mark, error.problem, "correct the line"
    if "maximum nesting" in problem:  # libyaml reads ahead, and so may reach its own limit first.
        return Unreadable(mark.line + 1, *TOO_DEEP)
    # Use the line and column of the mark, because its index mixes bytes and characters.
    line = b"".join(encoded.split(b"\n", mark.line + 1)[mark.line : mark.line + 1]).decode()
    if "\t" in line[: mark.column + 1]:
        fix = "write spaces instead of tabs"
    elif "block" in str(error.context) and not line[: mark.column].strip():
        problem, fix = "the line is not indented like those before it", "align it with its siblings"
    elif "tag" in f"{error.context} {problem}":
        problem, fix = _BAD_TAG
    elif known := [each for words, each in _KNOWN_ERRORS.items() if words in problem]:
        plain_problem, fix = known[0]
        problem = plain_problem or problem
    return BadSyntax(mark.line + 1, f"it is not valid YAML: {problem}", fix)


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
        """Whether the current node counts against the limit `MAX_VALUES`.

        False inside a variable of another program.
        """
        self._deepest = 0
        self._available, self._aliased = budget.expanded, 0
        """The values that this file may have, and those that its aliases have added."""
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
            if not self._is_counted:
                # Another program may read the loop. `value_of` refuses this tag anywhere else.
                return yaml.ScalarNode(f"{_YAML}loop", "", event.start_mark)
            problem = f"the anchor &{event.anchor} contains its own alias"
            raise Unreadable(_line(event), problem, "write the value itself")
        self._aliased += anchored.values
        self._count(event, 1, depth + anchored.levels, anchored.values)
        return anchored.node

    def _new_node(self, event: Any, events: Iterable[Any], depth: int) -> yaml.Node:
        tag, mark = None if event.tag == "!" else event.tag, event.start_mark
        if isinstance(event, yaml.ScalarEvent):
            text = event.value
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
            problem = f"the limit of {MAX_VALUES} keys and values is exceeded"
            raise Unreadable(_line(event), problem, SPLIT)
        if left.expanded < 0:
            problem = f"the limit of {MAX_EXPANDED} values is exceeded"
            fix = "move the variables of other programs into files of their own in group_vars"
            if self._aliased > self._available // 2:
                problem, fix = f"with aliases expanded, {problem}", "use fewer aliases"
            raise Unreadable(_line(event), problem, f"{fix}, or {SPLIT}")
        if depth > self._deepest:
            self._deepest = depth
            if depth > MAX_DEPTH:
                raise Unreadable(_line(event), *TOO_DEEP)


Duplicates = list[Unreadable]
"""The keys of mappings that have more than one value."""


def value_of(
    node: yaml.Node,
    duplicates: Duplicates,
    is_foreign: IsForeign = lambda _: False,
    path: tuple[str, ...] = (),
) -> Any:
    """Convert a node to a dict with text keys, a list, a scalar, None or Foreign.

    Text with Ansible's tag `!unsafe` is Verbatim. A repeated key is added to `duplicates`, and its
    last value is the one that is read. Raises Unreadable. The parts for which `is_foreign` is true
    may have any form.
    """
    is_scalar = isinstance(node, yaml.ScalarNode)
    if is_scalar and node.tag == _TEXT:
        return node.value
    if is_foreign(path):
        return _foreign_value(node)
    if node.tag.startswith("!"):
        return Verbatim(node.value) if is_scalar and node.tag == "!unsafe" else Foreign(node.tag)
    if isinstance(node, yaml.MappingNode):
        _check_tag(node, "map")
        return _mapping(node, duplicates, is_foreign, path)
    if isinstance(node, yaml.SequenceNode):
        _check_tag(node, "seq")
        return [value_of(child, duplicates, is_foreign, path) for child in node.value]
    _check_tag(node, "null", "bool", "int", "float", "merge")
    return scalar(node)


def _foreign_value(node: yaml.Node) -> Any:
    """Convert another program's value, which is only searched for misplaced variables.

    The values of a mapping that have no key of their own are in a list under the key "".
    """
    if isinstance(node, yaml.SequenceNode):
        return [*map(_foreign_value, node.value)]
    if not isinstance(node, yaml.MappingNode):
        return Foreign(node.tag) if node.tag.startswith("!") else scalar(node)
    try:
        children = entries(node)
    except Unreadable:
        children = {k.value: v for k, v in node.value if isinstance(k, yaml.ScalarNode)}
    read = {key: _foreign_value(child) for key, child in children.items()}
    kept = {*children.values()}
    rest = [_foreign_value(v) for k, v in node.value if k.tag != _MERGE and v not in kept]
    return {**read, "": [read.get(""), *rest]} if rest else read


def _mapping(
    node: yaml.MappingNode, duplicates: Duplicates, is_foreign: IsForeign, path: tuple[str, ...]
) -> Any:
    children = entries(node)
    duplicates += (error for key, error in _repeats(node, children) if not is_foreign((*path, key)))
    read = {
        key: value_of(child, duplicates, is_foreign, (*path, key))
        for key, child in children.items()
    }
    if len(read) == 1 and isinstance(unsafe := read.get("__ansible_unsafe"), str):
        # Ansible's JSON writes the tag `!unsafe` as this key, so read it like the tag.
        return Verbatim(unsafe)
    has_variables = any(key.startswith(("etcd_", "ansible_")) for key in read)
    return Uncut(read) if has_variables and not _may_be_cut(node) else read


def _repeats(
    node: yaml.MappingNode, children: Mapping[str, yaml.Node]
) -> Iterator[tuple[str, Unreadable]]:
    """Yield each key of a mapping that has more than one value, with its error."""
    seen, merge = set(), None
    for key, _ in node.value:
        if key.tag == _MERGE:
            merge = key
        elif key.value in seen:
            problem = f"duplicate key {key.value[:80]!r}"
            yield key.value, Unreadable(_line(key), problem, "keep only one of them")
        else:
            seen.add(key.value)
    if not merge:
        return
    theirs = {key.value: child for key, child in _merged_by_pyyaml(node)}
    for name, child in children.items():
        other = theirs.get(name)
        if not other or (other.tag, other.value) != (child.tag, child.value):
            problem = (
                f"<< is repeated or merges a mapping twice, so the value of {name[:80]!r} depends"
                " on the program that reads it"
            )
            fix = (
                "write one `<<: [*first, *second]`, in which the first wins, or set that key"
                " beside it"
            )
            yield name, Unreadable(_line(merge), problem, fix)


def _merged_by_pyyaml(node: yaml.MappingNode) -> list[tuple[yaml.Node, yaml.Node]]:
    """Return the pairs of a mapping as Ansible merges them with PyYAML 6.0.5. Later ones win.

    That version drops all `<<` of a mapping except the last, and keeps a pair that is merged twice
    in its weaker position. Where the result equals `entries`, earlier versions agree with it too.
    """
    merges = [value for key, value in node.value if key.tag == _MERGE]
    sources = [source for last in merges[-1:] for source in reversed(_sources(last))]
    merged = dict.fromkeys(pair for source in sources for pair in _merged_by_pyyaml(source))
    return [*merged, *(pair for pair in node.value if pair[0].tag != _MERGE)]


def _sources(merged: yaml.Node) -> list[Any]:
    """Return the nodes that a `<<` merges."""
    return merged.value if isinstance(merged, yaml.SequenceNode) else [merged]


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
            for source in _sources(value):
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
