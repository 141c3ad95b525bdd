"""Writes YAML with libyaml, and reads it back."""

import re
from functools import cache
from typing import Any

import yaml

from etcd_component.text import yaml_nodes


@cache
def _dumper() -> Any:
    yaml_nodes.require_libyaml()
    dumper: Any = type("Dumper", (yaml.CSafeDumper,), {})
    # Quote the strings that PyYAML would leave bare, but that Go's parsers read as a boolean or a
    # number.
    dumper.add_implicit_resolver("tag:yaml.org,2002:bool", re.compile(r"[yYnN]\Z"), "yYnN")
    dumper.add_implicit_resolver(
        "tag:yaml.org,2002:float",
        re.compile(r"(?i)[-+]?(0[box][0-9a-f_]+|\.?[0-9][0-9_]*(\.[0-9_]*)?(e[-+]?[0-9_]+)?)\Z"),
        "-+.0123456789",
    )
    return dumper


def dump(value: Any, *, allow_unicode: bool = False) -> str:
    """Return a value as YAML, with keys in their own order and without folded lines."""
    text: str = yaml.dump(
        value, Dumper=_dumper(), sort_keys=False, width=10_000, allow_unicode=allow_unicode
    )
    return text


def load(text: str) -> Any:
    """Parse YAML that this program has written."""
    node = yaml_nodes.compose(text)
    return None if node is None else yaml_nodes.value_of(node, [])
