"""Each finding is declared once, with its severity, and comes from a function on the one list."""

import ast
import functools
import importlib
import inspect

import pytest

from etcd_component.shared.diagnosis.finding_type import Severity
from etcd_component.status.catalogue import declared_types
from etcd_component.status.findings.finders import FINDERS, FinderStage
from etcd_component.status.results import StatusFinding
from tests.unit.helpers.source_code import PACKAGE, called, imports, sources, walk

MAKERS = {"StatusFinding", "DiagnosedCause", "repair_finding", "rejoin_finding"}
LITERALS = {"True": Severity.NOTE, "False": Severity.PROBLEM}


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


def severities_in_use():
    """Yield the type and the severity of each finding that is made with a constant type."""
    for path, tree in trees("status/findings/", "shared/diagnosis/").items():
        name = f"{PACKAGE.name}.{path.removesuffix('.py').replace('/', '.')}"
        constants = vars(importlib.import_module(name))
        for node in walk(tree):
            if called(node) in MAKERS and (type_ := constants.get(ast.unparse(node.args[0]))):
                note = [each.value for each in node.keywords if each.arg in {"note", "is_note"}]
                literal = ast.unparse(note[0]) if note else "False"
                yield type_, LITERALS.get(literal, Severity.EITHER)


def test_a_type_declares_the_severity_that_its_findings_have():
    found = {*severities_in_use()}
    assert len(found) > 90
    wrong = {type_.key for type_, used in found if type_.severity not in {used, Severity.EITHER}}
    assert not wrong


def test_a_type_needs_only_parts_that_a_node_reports():
    report = (PACKAGE / "agent/report/facts.py").read_text()
    for part in {part for each in declared_types() for part in each.needs}:
        assert f'"{part}"' in report
