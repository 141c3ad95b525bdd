"""Messages with a code, by which callers and tests tell refusals apart.

The code is part of the message's value, so a rule has the same code in a preview and on a node. A
code is printed only if it names a rule of `shared.operations.table_rows`, as `[rule: NAME]`.
"""

from __future__ import annotations

from typing import Any

from etcd_component.advice.text import Text


class Coded(Text):
    """A `Text` with a code such as `quorum-lost`, which stays when the words change."""

    __slots__ = ("code",)
    code: str

    def __new__(cls, code: str, template: str, /, **values: object) -> Coded:  # noqa: D102
        text = super().__new__(cls, template, **values)
        assert isinstance(text, Coded)
        text.code = code
        return text

    def __getnewargs_ex__(self) -> Any:
        return (self.code, self.template), self.values


def coded_parts(text: object) -> list[Coded]:
    """Return the parts of a message that have a code, outer parts before nested ones."""
    if not isinstance(text, Text):
        return []
    nested = [part for value in text.values.values() for part in coded_parts(value)]
    return [text, *nested] if isinstance(text, Coded) else nested


def code_of(text: object) -> str:
    """Return the code of a message, also after words were added to it; empty if it has none."""
    return next((part.code for part in coded_parts(text)), "")
