"""The table of resources on the architecture page is that of the code."""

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
