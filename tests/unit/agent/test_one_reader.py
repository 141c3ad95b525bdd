"""Marker files are read by `runtime.node_state` alone, and written by `runtime.markers` alone."""

import ast

import pytest

from etcd_component.shared.machine import paths
from tests.unit.helpers.source_code import PACKAGE, parsed, walk

AGENT = PACKAGE / "agent"
NO_MARKERS = {
    *("settings", "configuration", "desired_access"),  # What the stack has declared.
    *("preferred_leaders", "hold"),  # Declared too.
    *("metrics", "clock_seen"),  # The exporter's caches.
    "last_refusal",  # A message for the status, on which no node decides.
    "first_owner",  # Only release 0.1 reads it.
}
KINDS = (paths._OfMember, paths._UntilBoot)
MARKERS = {
    "adoption",
    *(name for name, value in vars(paths.Paths).items() if isinstance(value, KINDS)),
} - NO_MARKERS
PROBES = {"exists", "is_file", "stat", "read_text", "read_bytes", "has_content", "modified"}


def uses(source):
    """Where a source takes the path of a marker for more than to name it in a message."""
    tree, named = parsed(source), set()
    for node in walk(tree):
        if isinstance(node, ast.FormattedValue):
            named.add(node.value)
        elif isinstance(node, ast.Call) and ast.unparse(node.func) in {"str", "Text"}:
            named.update(node.args, (keyword.value for keyword in node.keywords))
    return [
        f"{node.lineno}: {ast.unparse(node)}"
        for node in walk(tree)
        if isinstance(node, ast.Attribute) and node.attr in MARKERS and node not in named
        if is_paths(node.value)
    ]


def is_paths(node):
    """Whether an expression is a `Paths`, by its name."""
    if isinstance(node, ast.Call):
        node = node.func
    return ast.unparse(node).lower().endswith("paths")


@pytest.mark.parametrize(
    ("source", "is_found"),
    [
        ("paths.left.exists()", True),
        ("files.read_text(self.instance.paths.restored)", True),
        ("note = Paths(name).moved_from", True),
        ("f'{files.read_text(paths.started)}'", True),
        ("f'{paths.adoption} is damaged'", False),
        ("Text('delete {file}', file=paths.guard)", False),
        ("options.restored", False),
        ("files.read_text(paths.settings)", False),
    ],
)
def test_a_use_of_a_marker_is_found(source, is_found):
    assert bool(uses(source)) is is_found


def test_only_the_reader_and_the_writers_use_markers():
    found = {
        file.relative_to(AGENT).as_posix(): used
        for file in AGENT.rglob("*.py")
        if (used := uses(file.read_text()))
    }
    assert found.pop("runtime/node_state.py")
    assert found.pop("runtime/markers.py")
    assert found == {}, "ask a field of NodeState, or call a function of runtime/markers.py"


def test_the_reader_reads_every_marker():
    used = uses((AGENT / "runtime/node_state.py").read_text())
    assert {use.rpartition(".")[2] for use in used} == MARKERS


def test_no_writer_probes_a_marker_except_to_copy_it():
    probing = {
        function.name
        for function in parsed((AGENT / "runtime/markers.py").read_text()).body
        for node in walk(function)
        if isinstance(node, ast.Attribute) and node.attr in PROBES
    }
    assert probing == {"begin_takeover"}
