"""The messages in the package's source: a template is only checked at run time when it is used."""

import ast
import functools
from pathlib import Path
from string import Formatter

import pytest

from etcd_component.advice.terms import Terms
from etcd_component.inventory.schema.parameters import PARAMETERS
from etcd_component.inventory.stack_config import KEYS

PACKAGE = Path(__file__).parents[3] / "etcd_component"
DECLARED = {*PARAMETERS, *KEYS}


@functools.cache
def sources():
    """The syntax tree of each module, by its path in the package."""
    paths = sorted(PACKAGE.rglob("*.py"))
    return {path.relative_to(PACKAGE).as_posix(): ast.parse(path.read_text()) for path in paths}


def faults(find, paths):
    return [f"{path}:{node.lineno}: {why}" for path in paths for node, why in find(sources()[path])]


def called(node):
    """The name of the function that a node calls, without its module or object."""
    function = node.func if isinstance(node, ast.Call) else None
    return getattr(function, "id", None) or getattr(function, "attr", None)


def fields(template):
    """The name and the format of each field, those within a format included."""
    for _, name, written, _ in Formatter().parse(template):
        if name is not None:
            yield name.partition(".")[0].partition("[")[0], written
            yield from fields(written)


def is_declared(name):
    return name.removeprefix("etcd:").partition(".")[0] in DECLARED


def is_term(name, written):
    if name == "etcd":
        return written in KEYS
    if name in DECLARED and (name.startswith(("etcd_", "ansible_")) or not name.islower()):
        return True
    try:
        return bool(Terms.ARGUMENTS.word(name))
    except KeyError:
        return False


def wrong_templates(tree):
    for node in ast.walk(tree):
        first = node.args[0] if called(node) and node.args else None
        template = first.value if isinstance(first, ast.Constant) else None
        if called(node) == "Text" and isinstance(first, ast.JoinedStr):
            yield node, "the template is an f-string; pass its values as keywords"
        elif called(node) == "Text" and template is not None:
            keywords = {keyword.arg for keyword in node.keywords}
            for name, written in fields(template) if None not in keywords else ():
                if name not in keywords and not is_term(name, written):
                    yield node, f"{{{name}}} is neither a keyword nor a term"
        elif called(node) == "Edit" and template is not None and not is_declared(template):
            yield node, f"{template} is not a parameter"


def test_every_field_of_a_template_is_a_value_or_a_term():
    assert faults(wrong_templates, sources()) == []


@pytest.mark.parametrize(
    "code",
    [
        'Text("{nmae}", name=name)',
        'Text("set {etcd_lsot:true}")',
        'Text("set {etcd_seq:{sqe}}", seq=2)',
        'Text("set {etcd:sshUsr}")',
        'Text(f"{name} is lost")',
        'Edit("etcd_lsot", True)',
    ],
)
def test_a_wrong_template_is_found(code):
    assert len([*wrong_templates(ast.parse(code))]) == 1
