"""Every refusal and warning of the plan has a code, also where no test reaches it."""

import ast

import pytest

from tests.unit.helpers.source_code import called, sources, walk


def declared_as_coded(trees):
    """Return the functions and fields whose annotation promises a `Coded` text."""
    found = set()
    for node in (node for tree in trees for node in walk(tree)):
        match node:
            case ast.FunctionDef(name, returns=kind) | ast.AnnAssign(ast.Name(name), kind):
                if kind and "Coded" in ast.unparse(kind):
                    found.add(name)
    return found


def is_coded(node, function, declared):
    match node:
        case ast.Call():
            return called(node) in {"Coded", *declared}
        case ast.Attribute(attr="problem"):
            return True  # A finding of a rule that the agent shares has its own code.
        case ast.Attribute(attr=name):
            return name in declared
        case ast.BoolOp(values=values):
            return all(is_coded(each, function, declared) for each in values)
        case ast.Starred(value) | ast.BinOp(value):
            return is_coded(value, function, declared)
        case ast.Name(name):
            bound = [*bindings(name, function)]
            return bool(bound) and all(is_coded(each, function, declared) for each in bound)
    return False


def bindings(name, function):
    """Yield the values of a variable. The annotation of an argument counts as a call of it."""
    for node in walk(function):
        match node:
            case ast.Assign([ast.Name(own)], value) | ast.NamedExpr(ast.Name(own), value):
                if own == name:
                    yield value
            case ast.arg(own, kind) if own == name:
                yield ast.Call(kind, [], [])


def without_code(trees):
    """Return the places of such problems."""
    declared = declared_as_coded([*sources().values(), *trees.values()])
    return [
        f"{path}:{node.lineno}"
        for path, tree in trees.items()
        for function in walk(tree)
        if isinstance(function, ast.FunctionDef)
        for node in walk(function)
        if called(node) in {"refusal", "warning"} and ast.unparse(node.func).startswith("Message.")
        if not is_coded(node.args[1], function, declared)
    ]


def test_every_problem_has_a_code():
    trees = {path: tree for path, tree in sources().items() if path.startswith("plan/")}
    assert without_code(trees) == [], 'write its text as Coded("the-reason", template, **values)'


@pytest.mark.parametrize(
    ("code", "count"),
    [
        ('def a(): return Message.refusal("", Coded("gone", "it is gone"))', 0),
        ('def a(): return Message.refusal("", Text("it is gone"))', 1),
        ('def a(name): return Message.refusal("", f"{name} is gone")', 1),
        ('def a(): text = Coded("gone", "it is gone"); return Message.refusal("", text)', 0),
        ('def a(): text = Coded("gone", ""); text = "gone"; return Message.refusal("", text)', 1),
        ('def a(text: Coded): return Message.refusal("", text)', 0),
        ('def a(text: str): return Message.refusal("", text)', 1),
        ('def a(): return Message.refusal("", b())\ndef b() -> Coded: ...', 0),
        ('def a(): return Message.refusal("", b())\ndef b() -> str: ...', 1),
    ],
)
def test_a_problem_without_a_code_is_found(code, count):
    assert len(without_code({"plan/own.py": ast.parse(code)})) == count
