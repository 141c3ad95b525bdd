"""The resources, folders and modules on the architecture's pages are those of the code."""

import dataclasses
import re
from typing import get_args

import pytest

from etcd_component.agent.commands import NODE
from etcd_component.agent.monitor.commands import MONITOR
from etcd_component.model.resource_names import Step
from etcd_component.shared.machine.node_services import SERVICES
from etcd_component.shared.protocol.result import Result
from tests.docs.pages import ROOT
from tests.unit.helpers.program import recording
from tests.unit.helpers.source_code import PACKAGE, parsed
from tests.unit.helpers.state.states import after

FILES = [
    ROOT / "docs/contributing/architecture.md",
    *sorted(ROOT.glob("docs/contributing/code-*.md")),
]
TEXT = "".join(file.read_text() for file in FILES)
SECTION = TEXT.partition("## Resources and their commands")[2].partition("\n## ")[0]
ROWS = [line.split("|")[1:-1] for line in SECTION.splitlines() if line.startswith("| ")][1:]
TOUR = TEXT.partition("## One command, from")[2].partition("\n## ")[0]
STOPS = [line.split("|")[1:3] for line in TOUR.splitlines() if line.startswith("| `")]


def quoted(text):
    return re.findall("`([^`]+)`", text)


@pytest.mark.parametrize("service", SERVICES, ids=lambda service: service.name)
def test_every_service_is_in_the_resource_tree(service):
    assert (
        f"Command etcd-1-{service.name} " in (ROOT / "docs/contributing/resources.md").read_text()
    )


def test_every_step_is_named():
    assert {f"-{step}" for step in get_args(Step)} <= {*quoted(SECTION)}


@pytest.mark.parametrize(("resource", "command", "module", "result"), ROWS)
def test_a_row_names_the_module_of_its_command_and_fields_of_a_result(
    resource, command, module, result
):
    program = MONITOR if "monitor" in resource else NODE
    assert [program.commands[quoted(command)[0]].module.partition(":")[0]] == quoted(module)
    assert {*quoted(result)} <= {field.name for field in dataclasses.fields(Result)}


@pytest.mark.parametrize("layer", ["plan", "resources", "status", "status/findings"])
def test_every_folder_of_a_layer_has_a_row(layer):
    folders = {file.parent.name for file in ROOT.glob(f"etcd_component/{layer}/*/__init__.py")}
    assert {*re.findall(rf"^\| `{layer}/(\w+)` \|", TEXT, re.MULTILINE)} == folders


def test_every_module_that_the_page_names_exists():
    files = [
        file for top in ("etcd_component", "dev", "tests") for file in (ROOT / top).rglob("*.py")
    ]
    paths = "".join(f"{file}\n" for file in files)
    assert [name for name in re.findall(r"`([\w/]+\.py)`", TEXT) if f"/{name}\n" not in paths] == []


def test_the_command_that_the_page_follows_is_the_one_that_is_registered():
    (shown,) = re.findall(r"(?s)```shell\n(.*?)\n```", TOUR)
    grown = recording.recorded(recording.cluster(3), before=after(2))
    assert grown.command("etcd-3-member").inputs["create"] == shown


def test_each_function_on_its_way_is_in_the_named_file():
    assert len(STOPS) > 10
    for function, file in STOPS:
        (name,), (path,) = quoted(function), quoted(file)
        node = parsed((PACKAGE / path).read_text())
        for part in name.split("."):
            node = {getattr(each, "name", ""): each for each in node.body}.get(part)
            assert node, f"{path} has no {name}"


@pytest.mark.parametrize("package", ["agent/backup", "agent/restore", "plan/adoption", "plan/pki"])
def test_the_steps_of_an_operation_name_modules_that_exist(package):
    assert f"{package}/__init__.py" in quoted(TOUR.rpartition("```")[2])
    names = re.findall(r"`([\w/]+\.py)`", (PACKAGE / package / "__init__.py").read_text())
    paths = [PACKAGE / name if "/" in name else PACKAGE / package / name for name in names]
    assert paths
    assert [path for path in paths if not path.exists()] == []
