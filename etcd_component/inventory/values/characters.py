"""Refuses non-printable characters in a value, without showing the value, which may be secret."""

import unicodedata
from typing import Final

from etcd_component.model.errors import InvalidValue

_NAMES: Final = {"\n": "a line break", "\r": "a carriage return", "\t": "a tab"}


def require_printable(text: str) -> None:
    """Raise InvalidValue for the first non-printable character, without showing any other."""
    if character := next((each for each in text if not each.isprintable()), None):
        fix = "use printable characters; if you have pasted the value, type it instead"
        raise InvalidValue(f"it has {_describe(character)}", fix)


def _describe(character: str) -> str:
    if character in _NAMES:
        return _NAMES[character]
    name = unicodedata.name(character, "").lower()
    return f"an invisible character ({name})" if name else "a non-printable character"
