"""The one way to wait for a condition, and the rule that there is no other."""

import ast
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from dev import waiting
from dev.waiting import TimedOut, anything, eventually
from tests.unit.helpers.source_code import parsed, walk

ROOT = Path(waiting.__file__).parents[1]
OWN_LOOPS = {
    "dev/waiting.py",
    "dev/plugins/standin/serve.py",  # The plugins are programs that cannot import `dev`.
}


@pytest.fixture
def pauses(monkeypatch):
    slept = []
    clock = SimpleNamespace(monotonic=lambda: sum(slept), sleep=slept.append)
    monkeypatch.setattr(waiting, "time", clock)
    return slept


def test_the_first_accepted_result_is_returned(pauses):
    assert eventually("a leader", Mock(side_effect=[None, "", "etcd-2", "etcd-3"])) == "etcd-2"
    assert eventually("none", Mock(side_effect=[2, 0]), accept=lambda n: n == 0, pause=5) == 0
    assert pauses == [0.1, 0.1, 5]


def test_a_timeout_says_what_was_awaited_and_last_seen(pauses):
    voters = Mock(side_effect=[0, 1, 2])
    with pytest.raises(TimedOut) as raised:
        eventually("3 voters", voters, 2, accept=lambda n: n == 3, pause=1, details=lambda: "a log")
    assert str(raised.value) == "waited 2 s for: 3 voters\nlast seen: 2\na log"
    assert raised.value.last == 2


def test_only_tolerated_errors_are_waited_out(pauses):
    refused = OSError("refused")
    eventually("a login", Mock(side_effect=[refused, None]), accept=anything, tolerate=(OSError,))
    with pytest.raises(TimedOut, match="last seen: OSError: refused") as raised:
        eventually("a login", Mock(side_effect=refused), 1, tolerate=(OSError,))
    assert raised.value.last is raised.value.__cause__ is refused
    with pytest.raises(AssertionError, match="a fault"):
        eventually("a login", Mock(side_effect=[AssertionError("a fault"), True]))


@pytest.mark.parametrize(("cost", "pause"), [(0.01, 0.1), (0.5, 0.5), (4, 1)])
def test_a_costly_check_is_made_less_often(pauses, cost, pause):
    eventually("a second call", lambda: pauses.append(cost) or len(pauses) > 1)
    assert pauses == [cost, pause, cost]


def polls(loop):
    """Whether this is a loop that sleeps, and ends on a condition."""
    if not isinstance(loop, ast.While | ast.For):
        return False
    inside = list(ast.walk(loop))
    calls = [ast.unparse(each).partition("(") for each in inside if isinstance(each, ast.Call)]
    # `asyncio.sleep(0)` only lets other tasks run.
    sleeps = any(name.endswith("sleep") and rest != "0)" for name, _, rest in calls)
    has_test = isinstance(loop, ast.While) and not isinstance(loop.test, ast.Constant)
    return sleeps and (has_test or any(isinstance(each, ast.Break | ast.Return) for each in inside))


@pytest.mark.parametrize(
    ("source", "expected"),
    [
        ("while not ready(): time.sleep(1)", True),
        ("while not ready(): await asyncio.sleep(0.1)", True),
        ("while True:\n if ready(): return\n sleep(1)", True),
        ("for _ in range(9):\n if ready(): break\n time.sleep(1)", True),
        ("while True: send(); time.sleep(1)", False),
        ("while not stopped.wait(1): write()", False),
    ],
)
def test_polling_is_told_from_paced_work(source, expected):
    assert polls(ast.parse(source).body[0]) == expected


def test_no_other_file_has_a_polling_loop():
    found = {
        str(file.relative_to(ROOT))
        for top in ("dev", "tests")
        for file in (ROOT / top).rglob("*.py")
        if "sleep(" in (text := file.read_text()) and any(map(polls, walk(parsed(text))))
    }
    assert found == OWN_LOOPS, "wait with dev.waiting.eventually"
