"""The kernel says whether the clock is synchronized."""

import ctypes
import sys
from types import SimpleNamespace

import pytest

from etcd_component.agent.system import clock

TIME_ERROR = 5


@pytest.mark.parametrize(
    ("result", "maxerror", "expected"),
    [
        (0, 500, True),
        # chrony without `rtcsync` leaves the kernel in this state.
        (TIME_ERROR, 500, True),
        (TIME_ERROR, 16_000_000, False),
        (-1, 0, None),
    ],
)
def test_the_maximum_error_decides(monkeypatch, result, maxerror, expected):
    def adjtimex(timex):
        assert not any(timex), "the call would set the clock"
        timex[3] = maxerror
        return result

    monkeypatch.setattr(ctypes, "CDLL", lambda _: SimpleNamespace(adjtimex=adjtimex))
    assert clock.is_synchronized() is expected


def test_a_python_without_ctypes_does_not_know(monkeypatch):
    monkeypatch.setitem(sys.modules, "ctypes", None)
    assert clock.is_synchronized() is None
