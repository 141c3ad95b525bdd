"""YAML output and parsing. libyaml is used if PyYAML has it: it is five times as fast."""

import re
from typing import Any, Final

import yaml

_DUMPER: Final[Any] = type("Dumper", (getattr(yaml, "CSafeDumper", yaml.SafeDumper),), {})
_LOADER: Final = getattr(yaml, "CSafeLoader", yaml.SafeLoader)

# Quote the strings that PyYAML would leave bare, but that Go's parsers read as a boolean or a
# number.
_DUMPER.add_implicit_resolver("tag:yaml.org,2002:bool", re.compile(r"[yYnN]\Z"), "yYnN")
_DUMPER.add_implicit_resolver(
    "tag:yaml.org,2002:float",
    re.compile(r"(?i)[-+]?(0[box][0-9a-f_]+|\.?[0-9][0-9_]*(\.[0-9_]*)?(e[-+]?[0-9_]+)?)\Z"),
    "-+.0123456789",
)


def dump(value: Any, *, allow_unicode: bool = False) -> str:
    """Return a value as YAML, with keys in their own order and without folded lines."""
    text: str = yaml.dump(
        value, Dumper=_DUMPER, sort_keys=False, width=10_000, allow_unicode=allow_unicode
    )
    return text


def load(text: str) -> Any:
    """Parse YAML that this program has written."""
    return yaml.load(text, Loader=_LOADER)  # noqa: S506 - a safe loader
