"""Which code is a guard, and what the code does without it."""

import ast
import contextlib
import textwrap
from types import SimpleNamespace

import pytest

from dev.guards import rule, switch
from dev.guards.project import Project

SHARED = """
def refuse(text) -> NoReturn: raise ValueError(text)
def room(size) -> None:
    if size: refuse("full")
def room_twice(size) -> None: room(2 * size)
def save(path) -> bool:
    if not path: refuse("no path")
    return path.write_text("")
def findings() -> Iterator[MachineFinding]: yield MachineFinding()
"""


def parsed(body, returns="None", find=rule.find):
    head = f"from a import shared\nfrom a.shared import refuse\ndef act(x) -> {returns}:\n"
    trees = {
        "a/shared.py": ast.parse(SHARED),
        "a/b.py": ast.parse(head + textwrap.indent(body, " ")),
    }
    return trees["a/b.py"], [guard for guard in find(trees) if guard.file == "a/b.py"]


@pytest.mark.parametrize(
    ("body", "returns", "expected"),
    [
        ("if x: refuse('no')", "None", ["refusal refuse if x"]),
        ("try: x()\nexcept OSError: raise Bad()", "None", ["refusal raise Bad on OSError"]),
        ("for _ in x:\n if x(): return\nrefuse('late')", "None", ["refusal refuse('late')"]),
        ("shared.room_twice(x)", "None", ["check shared.room_twice(x)"]),
        (
            "x.require_disks()\nx.require_disks()",
            "None",
            ["check x.require_disks()", "check x.require_disks() #2"],
        ),
        ("locking.hold(x)", "None", ["lock locking.hold(x)"]),
        ("with Turn(x) as turn: turn.take()", "None", ["lock Turn(x)", "lock turn.take()"]),
        ("with memory.locked(): x()", "None", ["lock memory.locked()"]),
        ("with accounts.acting_as(x): x()", "None", ["rights accounts.acting_as(x)"]),
        ("_test(x)", "None", ["check _test(x)"]),
        ("return LeftAlone(x)", "LeftAlone | None", ["objection LeftAlone(x)"]),
        ("if x: return\nx.start()", "None", ["exit if x"]),
        ("if x: return 0\nreturn shared.save(x)", "int", ["exit if x"]),
        ("for y in x:\n if y: continue\n y.start()", "None", ["exit if y"]),
        ("if x.is_ours: x.unlink()", "None", ["condition if x.is_ours"]),
        ("if x: say('stays')\nelse: systemctl('stop')", "None", ["condition if x"]),
        (
            "if x: return RefuseVerdict('no')\nreturn Proceed()",
            "Verdict",
            ["objection return RefuseVerdict if x"],
        ),
        ("if x: x = ask()\nreturn may(x)", "Verdict", ["evidence if x", "objection may(x)"]),
        ("return x.a or x.b", "MachineFinding | None", ["objection x.a", "objection x.b"]),
        (
            "yield Message()\nif x: yield MachineFinding()",
            "Iterator[MachineFinding]",
            ["objection yield MachineFinding if x"],
        ),
        ("return [*shared.findings()]", "list", ["objection shared.findings()"]),
        ("if a or b: raise Bad", "None", ["operand a", "operand b", "refusal raise Bad if a or b"]),
        ("if a and b: raise Bad", "None", ["refusal raise Bad if a and b"]),
        ("if a and b: x.unlink()", "None", ["condition if a and b", "operand a", "operand b"]),
        ("if a or b: x.unlink()", "None", ["condition if a or b"]),
        (
            "if x and not (a and b): return\nx.start()",
            "None",
            ["exit if x and (not (a and b))", "operand a", "operand b"],
        ),
        ("remove(y for y in x if y.is_ours)", "None", ["filter y.is_ours"]),
        ("size = snapshot.save(x)", "None", ["safety snapshot.save(x)"]),
    ],
)
def test_guards_are_found_by_their_shape(body, returns, expected):
    guards = parsed(body, returns)[1]
    assert [f"{each.kind} {each.name.removeprefix('act: ')}" for each in guards] == expected


@pytest.mark.parametrize(
    "body",
    [
        "if not x: return 0\nreturn len(x)",
        "if x: return\nsay('only a message')",
        "for y in x:\n if y: continue\nx.start()",
        "if x: x = 1\nx.start()",
        "shared.save(x)",
        "return [y for y in x if y]",
        "refuse('always')",
        "try: x()\nexcept OSError: raise",
    ],
)
def test_values_messages_and_steps_are_no_guards(body):
    assert parsed(body)[1] == []


@contextlib.contextmanager
def turn(events):
    yield
    events.append("released")


@pytest.mark.parametrize(
    ("body", "returns", "with_it", "without_it"),
    [
        ("if not x: refuse('no')", "None", ["no", None], [None]),
        ("if y := 7: return\nstep(y)", "None", [None], [7, None]),
        ("if x: remove('file')", "None", [None], ["file", None]),
        ("with Turn(x): step(1)", "None", [1, "released", None], [1, None]),
        ("return 'finding'", "MachineFinding | None", ["finding"], [None]),
        ("if x or 1: return\nstep(7)", "None", [None], [7, None]),
        ("if 1 and x: remove('file')", "None", [None], ["file", None]),
        ("remove([y for y in (0, 1) if y])", "None", [[1], None], [[0, 1], None]),
        ("return turn.look(lambda: 'seen', bool)", "None", ["in turn"], ["seen"]),
    ],
)
def test_code_changes_only_while_its_guard_is_removed(body, returns, with_it, without_it):
    tree, (*_, guard) = parsed(body, returns)
    del tree.body[:2]
    events, state = [], switch.Switch()
    names = dict.fromkeys(("refuse", "step", "remove"), events.append)
    names |= {"__switch__": state, "Turn": turn, "MachineFinding": str}
    names["turn"] = SimpleNamespace(look=lambda *_: "in turn")
    exec(compile(switch._Wiring("a/b.py", {guard.node: guard}).visit(tree), "b", "exec"), names)
    for state.removed, expected in (("another", with_it), (guard.key, without_it)):
        events.clear()
        events.append(names["act"](events))
        assert events == expected
    assert (state.reached, state.files) == ({guard.key}, {"a/b.py"})


@pytest.mark.parametrize(
    ("body", "with_all", "without"),
    [
        ("return x[1] or x[2]", 1, {"operand x[1]": 2, "operand x[2]": 1}),
        ("y = x[0] and x[2]\nreturn y", 0, {"operand x[0]": 2, "operand x[2]": 0}),
        ("return x or ()", [0, 1, 2], {"operand x": ()}),
        ("return [y for y in x if y]", [1, 2], {"filter y": [0, 1, 2]}),
        ("if x: return 1\nreturn 2", 1, {"case if x": 2}),
        ("return {*x, 7}", {0, 1, 2, 7}, {"part x": {7}}),
        ("def y(): yield from x\nreturn [*y()]", [0, 1, 2], {"part x": []}),
    ],
)
def test_each_part_of_a_decision_is_a_guard(body, with_all, without):
    tree, guards = parsed(body, find=rule.find_in_decisions)
    del tree.body[:2]
    state = switch.Switch()
    names = {"__switch__": state}
    wiring = switch._Wiring("a/b.py", {guard.node: guard for guard in guards})
    exec(compile(wiring.visit(tree), "b", "exec"), names)
    assert names["act"]([0, 1, 2]) == with_all
    results = {}
    for guard in guards:
        state.removed = guard.key
        results[f"{guard.kind} {guard.name.partition(': ')[2]}"] = names["act"]([0, 1, 2])
    assert results == without


def test_a_coroutine_has_guards_too():
    (guard,) = parsed("async def wait():\n if x: return", find=rule.find_in_decisions)[1]
    assert guard.name == "act.wait: if x"


def test_each_excuse_names_a_guard_and_gives_a_reason(monkeypatch, pytestconfig):
    monkeypatch.chdir(pytestconfig.rootpath)
    project = Project()
    assert project.stale_excuses() == []
    assert all(reason.endswith(".") for reason in project.excuses.values())
    assert {guard.kind for guard in project.guards} == set(rule.KINDS)
    packages = {guard.file.split("/")[1] for guard in project.guards}
    assert packages == {"agent", "guest", "shared", "plan", "resources"}
    assert len({guard.key for guard in project.guards}) == len(project.guards)
