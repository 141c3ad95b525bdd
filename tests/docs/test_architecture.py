"""The resources, folders and modules on the architecture page are those of the code."""

import dataclasses
import re
from typing import get_args

import pytest

from etcd_component.agent.commands import NODE
from etcd_component.agent.monitor.commands import MONITOR
from etcd_component.model.resource_names import Step
from etcd_component.shared.protocol.result import Result
from tests.docs.pages import ROOT

PAGE = (ROOT / "docs/contributing/architecture.md").read_text()
SECTION = PAGE.partition("## Resources and their commands")[2].partition("\n## ")[0]
ROWS = [line.split("|")[1:-1] for line in SECTION.splitlines() if line.startswith("| ")][1:]


def quoted(text):
    return re.findall("`([^`]+)`", text)


def test_every_step_is_named():
    assert {f"-{step}" for step in get_args(Step)} <= {*quoted(SECTION)}


@pytest.mark.parametrize(("resource", "command", "module", "result"), ROWS)
def test_a_row_names_the_module_of_its_command_and_fields_of_a_result(
    resource, command, module, result
):
    program = MONITOR if "monitor" in resource else NODE
    assert [program.commands[quoted(command)[0]].module.partition(":")[0]] == quoted(module)
    assert {*quoted(result)} <= {field.name for field in dataclasses.fields(Result)}


@pytest.mark.parametrize("layer", ["plan", "resources", "status"])
def test_every_folder_of_a_layer_has_a_row(layer):
    folders = {file.parent.name for file in ROOT.glob(f"etcd_component/{layer}/*/__init__.py")}
    assert {*re.findall(rf"^\| `{layer}/(\w+)` \|", PAGE, re.MULTILINE)} == folders


def test_every_module_that_the_page_names_exists():
    files = [
        file for top in ("etcd_component", "dev", "tests") for file in (ROOT / top).rglob("*.py")
    ]
    paths = "".join(f"{file}\n" for file in files)
    assert [name for name in re.findall(r"`([\w/]+\.py)`", PAGE) if f"/{name}\n" not in paths] == []
