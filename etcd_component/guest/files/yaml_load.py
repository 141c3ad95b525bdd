"""Parsing of the YAML configuration of a program such as Patroni.

An error names the line and the cause, but never quotes the text, which may contain passwords.
"""

from __future__ import annotations

import functools
import re
from typing import Any

from yaml.loader import SafeLoader
from yaml.nodes import MappingNode, Node, ScalarNode

from etcd_component.shared.io.output import Refusal
from etcd_component.shared.values import pasted_text

_MOST_REPEATED = 50_000
"""How many characters the aliases of a file may add to it."""
_CAUSES = {
    "special characters": ("has a control character", "delete it"),
    "character '\\t'": ("has a tab", "use spaces"),
    "another document": ("has a second YAML document", "delete that `---`"),
    "undefined alias": ("has an alias without an anchor", "quote a value that begins with `*`"),
    "for the tag": (
        "has an unknown YAML tag",
        "write the value itself in place of a tag, or quote a password that begins with `!`",
    ),
    "unhashable key": (
        "has a collection as a key",
        "write the value itself in place of any `{{ }}`",
    ),
    "recursion depth": ("is nested too deeply, or has an alias within its anchor", "flatten it"),
}
"""The cause and the fix to report, by a phrase in PyYAML's error."""


def load(text: str, name: object, *, may_be_empty: bool = False) -> dict[str, Any]:
    """Parse the mapping in the text of the file `name`. Raises Refusal.

    The result is cached, so callers must not modify it.
    """
    value = document(text, name)
    if value is None and may_be_empty:
        return {}
    if not isinstance(value, dict):
        raise Refusal(
            describe_slip(text, name)
            or f"{name} has no settings of the form `key: value`. Fix: correct or delete it"
        )
    return value


def document(text: str, name: object) -> Any:
    """Parse a YAML text whose value may have any type. Raises Refusal.

    The result is cached, so callers must not modify it.
    """
    if undecoded := re.search("[\udc80-\udcff]", text):
        number = line_number(text, undecoded.start())
        raise Refusal(f"{name} is not UTF-8 in line {number}. Fix: save it in that encoding")
    try:
        return _document(text)
    except OverflowError:
        raise Refusal(
            f"the YAML aliases in {name} repeat more than {_MOST_REPEATED:,} characters."
            " Fix: use fewer aliases"
        ) from None
    except Exception as error:  # noqa: BLE001 - a wrong date or tag raises one of many
        mark = getattr(error, "problem_mark", None)
        at = mark.index if mark else getattr(error, "position", None)
        place = "" if at is None else f" near line {line_number(text, at)}"
        known = _cause(error)
        if not known and (slip := describe_slip(text, name)):
            raise Refusal(slip) from None
        cause, fix = known or ("is not valid YAML", "correct it")
        raise Refusal(f"{name} {cause}{place}. Fix: {fix}") from None


def describe_slip(text: str, name: object) -> str:
    """Describe a paste mistake or a merge conflict in a file, with the fix; empty if none."""
    slip = pasted_text.find_in_yaml(text)
    return f"{name} has {slip.what} in line {slip.line}. Fix: {slip.correction}" if slip else ""


def _cause(error: Exception) -> tuple[str, str] | None:
    if isinstance(error, ValueError):
        return "has a value that YAML takes for an invalid date or number", "quote it"
    problem = str(getattr(error, "problem", error))
    known = (cause for words, cause in _CAUSES.items() if words in problem)
    return next(known, None)


@functools.cache
def _document(text: str) -> Any:
    @functools.cache
    def size(node: Node) -> int:
        if isinstance(node, ScalarNode):
            return len(node.value) or 1
        entries = node.value if isinstance(node, MappingNode) else [node.value]
        return 1 + sum(size(child) for entry in entries for child in entry)

    loader: Any = SafeLoader(text)
    root = loader.get_single_node()
    if root and size(root) > len(text) + _MOST_REPEATED:
        raise OverflowError
    return root and loader.construct_document(root)


def section(values: Any, *path: str) -> dict[str, Any]:
    """Return the mapping below these keys; empty if there is none."""
    for key in path:
        values = values.get(key) if isinstance(values, dict) else None
    return values if isinstance(values, dict) else {}


def line_number(text: str, at: int) -> int:
    """Return the number of the line that contains the character at index `at`."""
    return text.count("\n", 0, at) + 1
