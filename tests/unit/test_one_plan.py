"""Only the plan works out an update. The preview and the steps of `resources` read it."""

import ast
import re
from pathlib import PurePath

import pytest

from etcd_component.plan import build
from tests.unit.helpers.program.recording import cluster, record, recorded
from tests.unit.helpers.source_code import PACKAGE, faults, imports, sources, walk
from tests.unit.helpers.state.exported import state_after

NO_STEPS = {
    "run": "holds the record for the review",
    "rerun_triggers": "compares the inputs of resources",
    "node_warnings": "reports what the nodes print",
    "lost_connections": "asks the peers of a machine whose step has failed",
    "after_steps": "judges the servers of clients, which no plan can know",
    "last_reached_voter": "judges what those servers reach just before the deletions",
    "reachability": "reports members that do not answer",
    "immutable_fields_guard": "checks an output of the engine",
    "root_password_guard": "checks an output of the engine",
}
"""The steps call these modules, which register no resource."""
ALLOWED = re.compile(r"plan\.(\w+\.)?\w*types\.\w+|state\.(formats|results)")
"""Those two modules of `state` define what a step writes."""


def steps():
    """Return the modules of `resources/steps`, and those of `resources` that they import."""
    found = [path for path in sources() if path.startswith("resources/steps/")]
    for path in found:
        for name in imports(PACKAGE / path):
            target = PurePath(*name.split(".")[1:])
            places = (target, target.parent)
            files = (f"{each}{end}" for each in places for end in (".py", "/__init__.py"))
            file = next((each for each in files if each in sources()), "")
            is_step = file.startswith("resources/") and PurePath(file).stem not in NO_STEPS
            if is_step and file not in found:
                found.append(file)
    return found


def uses_of_records(tree):
    for node in walk(tree):
        if isinstance(node, ast.Attribute) and node.attr.lstrip("_") == "previous":
            yield node, "reads a record"
        elif isinstance(node, ast.ImportFrom | ast.Import):
            prefix = f"{node.module}." if isinstance(node, ast.ImportFrom) else ""
            for each in node.names:
                name = (prefix + each.name).removeprefix("etcd_component.")
                if name.split(".")[0] in {"plan", "state"} and not ALLOWED.fullmatch(name):
                    yield node, f"imports {name}"


def questions_about_restore_or_destroy(tree):
    patterns = {
        ast.Compare | ast.Set: r"Operation\.(DESTROY|RESTORE)\b",
        ast.Attribute: r"(previous|record)\S*\.restor(ed|ing)$",
    }
    for node in walk(tree):
        for kind, pattern in patterns.items():
            if isinstance(node, kind) and re.search(pattern, ast.unparse(node)):
                yield node, "use `plan.restore` or `plan.unfinished_destroy`"


def test_the_steps_read_no_record_and_import_only_the_types_of_the_plan():
    assert {"node", "member", "restore", "pki", "clock"} <= {
        PurePath(each).stem for each in steps()
    }
    assert faults(uses_of_records, steps()) == []


def test_only_the_plan_asks_whether_an_update_meets_a_restore_or_a_destroy():
    """The status has no plan: it describes the cluster as it is."""
    folders = ("observe/", "preview/", "resources/", "cli/")
    paths = [path for path in sources() if path.startswith(folders)]
    assert faults(questions_about_restore_or_destroy, paths) == []


@pytest.mark.parametrize(
    ("find", "line"),
    [
        (uses_of_records, "context.plan.previous.members"),
        (uses_of_records, "run.current().previous"),
        (uses_of_records, "from etcd_component.plan.restore import progress"),
        (uses_of_records, "from etcd_component.state.records.cluster import ClusterRecord"),
        (questions_about_restore_or_destroy, "Operation.DESTROY in record.under_way"),
        (questions_about_restore_or_destroy, "wanted.number > plan.previous.restored"),
    ],
)
def test_a_violation_is_found(find, line):
    assert [*find(ast.parse(line))]


def test_a_review_and_the_resources_share_one_plan(monkeypatch):
    before, planned, make = state_after(recorded(cluster(1))), [], build.ClusterPlan

    def counted(**fields):
        planned.append(fields["cluster"].name)
        return make(**fields)

    monkeypatch.setattr(build, "ClusterPlan", counted)
    record(cluster(2), before=before, review=True, preview=True)
    assert planned == ["etcd"]
