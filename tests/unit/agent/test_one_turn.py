"""Every way from a command to a member's stop or pause leads through the turn, or is exempt."""

import ast
import functools
import re
from pathlib import Path

import pytest

from etcd_component import agent
from tests.unit.helpers.source_code import parsed, walk

ROOT = Path(agent.__file__).parent
STOPS = re.compile(
    r"stop|(try-)?restart|kill|--now|maintenance/defragment|remove|cluster/member/remove"
)
"""Arguments with which systemd or etcd is asked for it."""

EXEMPT = {
    "it stops another unit than a member's": """
        monitor. report.exporter. backup.trial. system.units. install.apt. install.dnf.
    """,
    "the member is down, or takes no part in the quorum": """
        member.process.start. member.process.readiness.start
        member.process.readiness.fail_with_diagnosis
        member.process.failed_join. member.checks.divergence.find_evidence_before_rejoin
        lifecycle.rejoin.set_data_aside lifecycle.add_member.
        lifecycle.remove_member.run lifecycle.leave._stop install.claim_machine._clear_former
        pki.tls.run
    """,
    "it is a learner": "lifecycle.learner.",
    "no member accepts a connection": "pki.expired_ca.restart_if_locked_out",
    "its whole cluster ends or is replaced": "restore. fence. install.uninstall.",
}
"""Functions by their reason. A name that ends with a dot stands for all that begin with it."""
NAMES = " ".join(EXEMPT.values()).split()


@functools.cache
def functions():
    return {
        ".".join((*path.relative_to(ROOT).with_suffix("").parts, node.name)): node
        for path in ROOT.rglob("*.py")
        if path.parent.name != "decide"
        for node in walk(parsed(path.read_text()))
        if isinstance(node, ast.FunctionDef)
    }


def calls(node, *, in_turn=False):
    """Each call below a node, and whether a block of the turn encloses it."""
    if isinstance(node, ast.With):
        in_turn |= bool(re.match(r"Turn\(|self\._turn$", ast.unparse(node.items[0])))
    if isinstance(node, ast.Call):
        yield node, in_turn
    for child in ast.iter_child_nodes(node):
        yield from calls(child, in_turn=in_turn)


@functools.cache
def all_calls():
    return [
        (name, ast.unparse(call.func), call, in_turn)
        for name, node in functions().items()
        for call, in_turn in calls(node)
    ]


@functools.cache
def callers(function):
    module, _, name = function.rpartition(".")
    spellings = {f"{module.rpartition('.')[2]}.{name}"}
    # Only a public name of several words is imported by itself.
    spellings |= {name} if re.match("[a-z]+_", name) else set()
    return [
        (caller, in_turn)
        for caller, called, _, in_turn in all_calls()
        if called in spellings
        or (caller.startswith(f"{module}.") and called in {name, f"self.{name}"})
    ]


def open_ways(exempt):
    def follow(function, way):
        if function in way or any(
            function.startswith(each) if each.endswith(".") else function == each for each in exempt
        ):
            return
        if not (found := callers(function)):
            yield " -> ".join([function, *way])
        for caller in {caller for caller, in_turn in found if not in_turn}:
            yield from follow(caller, [function, *way])

    stoppers = {
        name
        for name, _, call, in_turn in all_calls()
        for each in call.args
        if isinstance(each, ast.Constant) and STOPS.fullmatch(str(each.value)) and not in_turn
    }
    return (way for name in sorted(stoppers) for way in follow(name, []))


def test_no_member_stops_outside_the_turn():
    assert list(open_ways(NAMES)) == []


def test_each_exemption_is_needed():
    assert [name for name in NAMES if not any(open_ways({*NAMES} - {name}))] == []


@pytest.mark.parametrize(
    ("function", "steps"),
    [
        ("member.turns.gate.pass_gate", "turn.take turn.look"),
        ("member.turns.gate.await_others", "turn.take turn.look"),
        (
            "lifecycle.rollout._restart_safely",
            "_prepare confirm leave_behind confirm restart_member",
        ),
        ("lifecycle.switch._switch", "gate confirm start_ours"),
        ("lifecycle.switch._finish_return", "await_others put_back"),
        ("lifecycle.root_reset._set_with_restart", "await_others confirm serve"),
        ("lifecycle.leave._await_quorum_without", "turn.take turn.look"),
        ("lifecycle.leave._remove_self", "_await_quorum_without confirm remove"),
        ("lifecycle.move._stop", "turn.take confirm kill"),
        ("install.hand_back._switch_back", "await_others confirm put_back"),
        ("defrag.waiting._take_turn", "turn.take _prepare turn.release"),
        ("defrag.waiting._prepare", "_pass_gate _transfer_leadership _observe"),
        ("defrag.job.defragment", "await_turn confirm _run"),
        ("member.turns.leader_zone._try_to_move", "take_turn transfer_leadership"),
    ],
)
def test_the_turn_is_taken_before_the_look_and_confirmed_before_the_stop(function, steps):
    remaining = (called for caller, called, _, _ in all_calls() if caller == function)
    for step in steps.split():
        assert any(called.endswith(step) for called in remaining), step
