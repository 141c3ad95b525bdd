"""What wikis, chats and word processors make of a text that is copied through them."""

from __future__ import annotations

import re
import unicodedata
from typing import NamedTuple

_QUOTE = re.compile(
    r"[\xab\xb4\xbb\u2018\u201a-\u201f\u2032\u2033\u2039\u203a\uff02\uff07]"
    # Between two letters, this one is an apostrophe.
    r"|(?<!\w)\u2019|\u2019(?!\w)"
)
_LOOKALIKES = (
    (re.compile(r"[\u2010-\u2015\u2212\uff0d]"), "dash", "type the - or -- that it stands for"),
    (re.compile(r"[\u2044\u2215\uff0f]"), "slash", "type / instead"),
)
_SPACES = r"[\xa0\u2000-\u200b\u202f\u2060\u3000]"
ODD_SPACE = re.compile(rf"^[ -]*(?:[\w.-]+: *)?({_SPACES})", re.MULTILINE)
"""An unusual space before a key or after its colon, where YAML needs an ordinary one."""
_TRAILING_SPACE = re.compile(rf"^[^#\n]*?({_SPACES}) *$", re.MULTILINE)
_CONFLICT = re.compile(r"^<{7} ", re.MULTILINE)
_CODE_BLOCK = re.compile(r"^```", re.MULTILINE)


class Slip(NamedTuple):
    """A mistake and its fix. Neither repeats the text, which may hold a secret."""

    what: str
    """A noun phrase, which follows "it has"."""
    correction: str
    line: int = 0


def name_of(character: str) -> str:
    """Return Unicode's name of a character in lower case; empty for a control character."""
    return unicodedata.name(character, "").lower()


def find_in_value(text: str) -> Slip | None:
    """Return the first character of a value that only looks like ASCII, or is invisible."""
    if text.isascii():
        return None
    if _QUOTE.search(text):
        fix = 'type straight quotes (") instead, but only one pair around the whole value'
        return Slip("typographic quotes", fix)
    for pattern, noun, fix in _LOOKALIKES:
        if found := pattern.search(text):
            return Slip(f"a typographic {noun} ({name_of(found[0])})", fix)
    for character in text:
        if not character.isprintable() and (name := name_of(character)):
            return Slip(f"an invisible character ({name})", "type the value instead of pasting it")
    return None


def find_in_yaml(text: str) -> Slip | None:
    """Return a merge conflict or a paste mistake, which a YAML parser would not name."""
    if found := _CONFLICT.search(text):
        what, fix = "the markers of a merge conflict", "resolve the conflict"
    elif found := _CODE_BLOCK.search(text):
        what, fix = "the ``` of a Markdown code block", "delete these lines"
    elif found := ODD_SPACE.search(text) or _TRAILING_SPACE.search(text):
        what = f"the invisible character U+{ord(found[1]):04X} ({name_of(found[1])})"
        # A space in place of a character without a width would change the indentation.
        has_width = found[1].isspace()
        fix = "replace all of them with ordinary spaces" if has_width else "delete all of them"
    else:
        return None
    return Slip(what, fix, text.count("\n", 0, found.start()) + 1)
