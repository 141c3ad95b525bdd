"""Comparisons of refusals by their code and the values that matter, and not by their words."""

import contextlib
import functools
import re

import pytest

from etcd_component.advice.codes import coded_parts
from etcd_component.shared.io.output import Refusal
from etcd_component.shared.operations.table_rows import ROWS
from tests.unit.helpers.source_code import PACKAGE

_MESSAGE_FIELDS = ("text", "reason", "problem")
"""Where a `Message`, a verdict and a finding have their message."""


@functools.cache
def declared_codes():
    """Return the code of each message in the package, as often as it is declared.

    The code of a refusal by the table is the name of its row, which one message may spell out.
    """
    sources = "".join(path.read_text() for path in PACKAGE.rglob("*.py"))
    literals = re.findall(r'\bCoded\(\s*"([^"]*)"', sources)
    return [*literals, *{row.name for row in ROWS}.difference(literals)]


def _message(subject):
    if isinstance(subject, BaseException):
        return str(subject)
    found = (getattr(subject, name) for name in _MESSAGE_FIELDS if hasattr(subject, name))
    return next(found, subject)


class Code:
    """Equal to a message, problem, verdict, finding or error that has this code and these values.

    A message that lists several reasons has the code of each. Values that are not named are free.
    """

    def __init__(self, code, /, **values):
        # With a mistyped code, `!=` and `not in` would always hold.
        assert code in declared_codes(), f"no message has the code {code}"
        self.code, self.values = code, values
        self.phrases, self.words = (), None

    def saying(self, *phrases):
        """Also require these phrases, such as a command to paste."""
        self.phrases = phrases
        return self

    def worded(self, words):
        """Like `saying`, but require exactly these words."""
        self.words = words
        return self

    def __eq__(self, subject):
        message = _message(subject)
        parts = [part for part in coded_parts(message) if part.code == self.code]
        # The words of a refusal by the table and the name of its row are two parts with one code.
        named = [part for part in parts if self.values.keys() <= part.values.keys()]
        assert named or not parts, f"{self.code} does not have the values {[*self.values]}"
        return (
            any(
                all(part.values[name] == self.values[name] for name in self.values)
                for part in named
            )
            and all(phrase in message for phrase in self.phrases)
            and self.words in (None, message)
        )

    __hash__ = None

    def __repr__(self):
        return f"Code({self.code!r}, {self.values}, {self.words or self.phrases!r})"


def refuses(code, /, **values):
    """Require that the block raises the agent's `Refusal` with this code and these values."""
    return refused_as(Code(code, **values))


@contextlib.contextmanager
def refused_as(expected):
    """Require that the block raises a `Refusal` that equals a `Code`, or matches a pattern."""
    is_code = isinstance(expected, Code)
    with pytest.raises(Refusal, match=None if is_code else expected) as raised:
        yield raised
    assert not is_code or raised.value == expected, f"{raised.value!r} is not {expected}"
