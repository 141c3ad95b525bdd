"""A refused adoption advises no change of a running cluster that no test has followed."""

import ast
import inspect
import re
from pathlib import Path

import pytest

from etcd_component.manual import topics
from etcd_component.shared.adoption import (
    adoption,
    adoption_access,
    adoption_services,
    adoption_ways,
)
from etcd_component.shared.adoption.adoption_ways import MOVE
from tests.support.instructions.advised_ways import pattern_of
from tests.unit.helpers.source_code import PACKAGE, called, parsed, walk

WAYS = [
    way
    for name, way in inspect.getmembers(adoption_ways, inspect.isfunction)
    if way.__module__ == adoption_ways.__name__ and not name.startswith(("_", "is_"))
]
_FOLLOWED = re.compile(r"MOVE$|adoption_ways\.\w+\(|decision\.append_rule\(|dependent\.fix$")
"""`tests/node/test_dependents.py` follows the fix of a dependent unit."""
_EDIT = re.compile(r"\{etcd_|\{host\}|\{leave\}|\{enough\}|\bEdit\(|\{add\}|\beither\(")
"""An edit of the inventory changes nothing on a node, so `test_adoption_rules` follows it."""


def fixes(source):
    """The expressions that may be the fix of a finding."""
    for node in walk(parsed(source)):
        match node:
            case (
                ast.Call(func=ast.Name("MachineFinding"), args=[_, fix])
                | ast.keyword(arg="fix", value=fix)
                | ast.Assign(targets=[ast.Name("fix")], value=fix)
                | ast.AnnAssign(target=ast.Name("fix"), value=fix)
            ):
                branches = (fix.body, fix.orelse) if isinstance(fix, ast.IfExp) else (fix,)
                yield from (text for text in map(ast.unparse, branches) if text.split()[0] != "fix")


def unfollowed(source):
    return [fix for fix in fixes(source) if not (_FOLLOWED.match(fix) or _EDIT.search(fix))]


def test_every_way_is_followed_on_nodes():
    tree = parsed((PACKAGE.parent / "tests/node/test_adoption_ways.py").read_text())
    tests = (each for each in tree.body if getattr(each, "name", "").startswith("test_"))
    marks = (mark for test in tests for mark in test.decorator_list if called(mark) == "follows")
    assert {way.attr for mark in marks for way in mark.args} == {way.__name__ for way in WAYS}


@pytest.mark.parametrize("way", WAYS)
def test_a_way_has_steps_of_its_own_even_if_it_names_the_move(way):
    remedy = way(*("17" if name == "url" else 17 for name in inspect.signature(way).parameters))
    assert remedy.steps
    assert MOVE.steps[0] not in remedy.steps
    assert re.fullmatch(pattern_of(way), remedy)


@pytest.mark.parametrize("module", [adoption, adoption_access, adoption_services])
def test_every_fix_is_a_way_the_move_or_an_edit_of_the_inventory(module):
    assert unfollowed(Path(module.__file__).read_text()) == []


def test_other_advice_is_found():
    assert unfollowed("MachineFinding(problem, MOVE if old else 'turn TLS on')") == [
        "'turn TLS on'"
    ]


def test_the_move_names_a_page_that_has_the_pause():
    (topic,) = re.findall(r"`etcd-cluster help (\S+)`", MOVE)
    assert re.search("patronictl.* pause", topics.find(topic).page.text)
