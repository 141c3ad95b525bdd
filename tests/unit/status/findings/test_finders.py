"""Each finding is declared once, is documented, and comes from a function on the one list."""

import ast
import functools
import inspect
import re

import pytest

from dev.reference.findings_page import declared_types
from etcd_component.shared.operations.operations import INTERRUPTIBLE, Operation
from etcd_component.status.findings.finders import FINDERS, FinderStage
from etcd_component.status.findings.operations.unfinished import UNFINISHED
from etcd_component.status.results import RemedyKind, StatusFinding
from tests.unit.helpers.source_code import PACKAGE, called, imports, sources, walk


def trees(*folders):
    return {path: tree for path, tree in sources().items() if path.startswith(folders)}


@functools.cache
def users_of_findings():
    results = StatusFinding.__module__
    return {
        path: tree
        for path, tree in sources().items()
        if any(name.startswith(results) for name in imports(PACKAGE / path))
    }


def used_names(trees):
    return {
        getattr(node, "id", None) or node.attr
        for tree in trees
        for node in walk(tree)
        if isinstance(node, (ast.Name, ast.Attribute)) and isinstance(node.ctx, ast.Load)
    }


def test_every_function_that_finds_things_is_on_the_list():
    """A helper is private or takes no view, and another function calls it."""
    listed = {(each.__module__, each.__name__) for stage in FinderStage for each in FINDERS[stage]}
    used = used_names(users_of_findings().values())
    for path, tree in trees("status/findings/").items():
        module = f"{PACKAGE.name}.{path.removesuffix('.py').replace('/', '.')}"
        for node in tree.body:
            if isinstance(node, ast.FunctionDef) and "Finding" in ast.unparse(node.returns or node):
                is_helper = node.name.startswith("_") or "View" not in ast.unparse(node.args)
                runs = node.name in used if is_helper else (module, node.name) in listed
                assert runs, f"add {node.name} of {path} to FINDERS"


@pytest.mark.parametrize("stage", FinderStage)
def test_a_stage_is_run_and_its_functions_have_the_same_parameters(stage):
    run = {
        ast.unparse(argument)
        for tree in trees("status/").values()
        for node in walk(tree)
        if called(node) in {"find", "_run_stage"}
        for argument in node.args
    }
    assert str(stage) in run
    signatures = map(inspect.signature, FINDERS[stage])
    types = {tuple(each.annotation for each in found.parameters.values()) for found in signatures}
    assert len(types) == 1


def test_no_report_calls_a_function_of_the_list_itself():
    listed = {each.__name__ for stage in FinderStage for each in FINDERS[stage]}
    reports = {*trees("status/")} - {*trees("status/findings/")}
    assert not listed & used_names(sources()[path] for path in reports)


def test_no_finding_is_made_outside_the_folder_of_findings():
    makers = {
        path
        for path, tree in users_of_findings().items()
        if any(
            called(node) in {"StatusFinding", "repair_finding", "rejoin_finding"}
            for node in walk(tree)
        )
    }
    assert makers
    assert makers <= {*trees("status/findings/")}


def test_every_type_is_a_constant_with_its_own_key_and_is_used():
    found = trees("status/", "shared/diagnosis/").values()
    calls = [node for tree in found for node in walk(tree) if called(node) == "FindingType"]
    keys = [call.args[0].value for call in calls if isinstance(call.args[0], ast.Constant)]
    assert sorted(keys) == sorted({each.key for each in declared_types()})
    constants = {
        node.targets[0].id
        for tree in found
        for node in tree.body
        if isinstance(node, ast.Assign) and node.value in calls
    }
    assert constants <= used_names(found)


def test_every_finding_is_documented():
    page = (PACKAGE.parent / "docs/reference/status.md").read_text()
    documented = {
        key
        for line in page.splitlines()
        if line.startswith("| `")
        for key in line.split("|")[1].split("`")[1::2]
    }
    half_done = {*INTERRUPTIBLE, Operation.REPAIR} - {Operation.DEFRAG}
    keys = {each.key for each in (*declared_types(), *map(UNFINISHED.get, half_done))}
    assert len(keys) > 90
    assert keys <= documented, "run `make docs`"
    assert {remedy.value for remedy in RemedyKind} <= set(re.findall(r"`(\w+)`", page))


def test_a_type_needs_only_parts_that_a_node_reports():
    report = (PACKAGE / "agent/report/facts.py").read_text()
    for part in {part for each in declared_types() for part in each.needs}:
        assert f'"{part}"' in report


def test_only_the_json_output_reads_the_key_of_a_finding():
    """All other code decides by the declaration, so no file can keep a set of keys."""
    readers = {
        node.name
        for tree in users_of_findings().values()
        for node in walk(tree)
        if isinstance(node, ast.FunctionDef)
        and any(isinstance(each, ast.Attribute) and each.attr == "key" for each in walk(node))
    }
    assert readers == {"_finding_json", "_member_json"}
