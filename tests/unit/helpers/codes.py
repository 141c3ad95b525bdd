"""Comparisons of refusals by their code and the values that matter, and not by their words."""

import contextlib
import functools
import re

import pytest

from etcd_component.advice.codes import coded_parts
from etcd_component.shared.io.output import Refusal
from tests.unit.helpers.source_code import PACKAGE

_MESSAGE_FIELDS = ("text", "reason", "problem")
"""Where a `Problem`, a verdict and a finding have their message."""


@functools.cache
def declared_codes():
    """Return the code of each message in the package, as often as it is declared."""
    sources = "".join(path.read_text() for path in PACKAGE.rglob("*.py"))
    return re.findall(r'\bCoded\(\s*"([^"]*)"', sources)


def _message(subject):
    if isinstance(subject, BaseException):
        return str(subject)
    found = (getattr(subject, name) for name in _MESSAGE_FIELDS if hasattr(subject, name))
    return next(found, subject)


class Code:
    """Equal to a message, `Problem`, verdict, finding or error that has this code and these values.

    A message that lists several reasons has the code of each. Values that are not named are free.
    """

    def __init__(self, code, /, **values):
        # With a mistyped code, `!=` and `not in` would always hold.
        assert code in declared_codes(), f"no message has the code {code}"
        self.code, self.values = code, values

    def __eq__(self, subject):
        return any(
            part.code == self.code
            and all(part.values[name] == value for name, value in self.values.items())
            for part in coded_parts(_message(subject))
        )

    __hash__ = None

    def __repr__(self):
        return f"Code({self.code!r}, {self.values})"


@contextlib.contextmanager
def refuses(code, /, **values):
    """Require that the block raises the agent's `Refusal` with this code and these values."""
    with pytest.raises(Refusal) as raised:
        yield raised
    assert raised.value == Code(code, **values)
