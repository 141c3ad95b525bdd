"""Recognises the advice of a refused adoption in a text."""

from __future__ import annotations

import re


class _AnyValue(str):
    __slots__ = ()

    def __format__(self, _format):
        return "ANY_VALUE"


def pattern_of(way) -> str:
    """Matches the words of a way, whatever its arguments are."""
    words = way(*[_AnyValue("ANY_VALUE")] * way.__code__.co_argcount)
    return ".+".join(map(re.escape, words.split("ANY_VALUE")))
