"""Finds wrong characters in a value, without showing the value, which may be secret."""

import re
from collections.abc import Callable
from typing import Any, Final

from etcd_component.model.errors import InvalidValue
from etcd_component.shared.values import pasted_text

_NAMES: Final = {"\n": "a line break", "\r": "a carriage return", "\t": "a tab"}


def require_printable(text: str) -> None:
    """Raise InvalidValue for the first non-printable character, without showing any other."""
    if character := next((each for each in text if not each.isprintable()), None):
        fix = "use printable characters; if you have pasted the value, type it instead"
        raise InvalidValue(f"it has {_describe(character)}", fix)


def find_pasted(text: str) -> InvalidValue | None:
    """Return the error for a typographic or invisible character, which pasted text may have."""
    slip = pasted_text.find_in_value(text)
    return InvalidValue(f"it has {slip.what}", slip.correction) if slip else None


def find_slip(text: str) -> InvalidValue | None:
    """Return the error for a slip in a key or a name: a pasted character, or a stray one."""
    if pasted := find_pasted(text):
        return pasted
    if re.search(r"(/ +|[,;] *)/\w", text):
        return InvalidValue("it has several keys or paths", "write only one here")
    if re.search(r"(^|/) | ($|/)", text):
        return InvalidValue("it has a space at an end or beside a slash", "delete the space")
    if re.search(r"""^(["'`]|\u300c/)|["'`]$|/\u300d$""", text):
        return InvalidValue("it has a quote as its first or last character", "delete that quote")
    if text.endswith(("/,", "/;")):
        return InvalidValue(f"it ends with {text[-1]}", "delete that character")
    return None


def read_naming_pasted(read: Callable[[Any], Any], value: Any) -> Any:
    """Return what a reader makes of a value. If it refuses pasted text, name that as the cause.

    The reader's own advice would often keep the character, as in "write /" before a quote.
    """
    try:
        return read(value)
    except InvalidValue:
        for item in value if isinstance(value, list | tuple) else [value]:
            if isinstance(item, str) and (pasted := find_pasted(item)):
                raise pasted from None
        raise


def _describe(character: str) -> str:
    if character in _NAMES:
        return _NAMES[character]
    name = pasted_text.name_of(character)
    return f"an invisible character ({name})" if name else "a non-printable character"
