"""An SDK that bypasses the interceptor is refused before any step; the tested SDK never is."""

import json

import pytest

from dev.nodes.inspection import FIRST, processes, traces
from tests.live.conftest import inventory

pytestmark = pytest.mark.slow

SECOND_CLIENT = """
import copy, types
from pulumi.runtime import resource, settings, stack

second = copy.copy(settings.get_monitor())
stack.get_monitor = lambda: second
resource.settings = types.SimpleNamespace(**{**vars(settings), "get_monitor": lambda: second})
"""
WITH_OTHER_RESOURCES = """
import os, pulumi
from pulumi.runtime.sync_await import _sync_await
from etcd_component import EtcdCluster

parent = pulumi.ComponentResource("own:index:Site", "site")
machine = pulumi.Stash("machine", input=os.environ["ADDRESS"])
_sync_await(parent.urn.future())  # Registered before the interceptor exists.
EtcdCluster(
    "etcd",
    {"nodes": [{"seq": 1, "address": os.environ["ADDRESS"]}], "rm_pkg": True, "backup": False},
    pulumi.ResourceOptions(parent=parent, depends_on=[machine]),
)
"""
UP = ("up", "--yes", "--skip-preview")


@pytest.fixture
def program(project):
    file = project.program / "__main__.py"
    text = file.read_text()
    yield file
    file.write_text(text)


def modification_times(stack):
    resources = json.loads(stack.state_file.read_text())["checkpoint"]["latest"]["resources"]
    return {each["urn"]: each.get("modified") for each in resources if each["custom"]}


def assert_refused(result):
    assert result.status != 0, result.text
    assert result.text.count("etcd-component cannot observe") in (1, 2), result.text
    assert "Traceback" not in result.text, result.text


def test_a_second_client_runs_no_step_and_deletes_nothing(nodes, project, program):
    stack = project.stack(inventory(nodes, 1, etcd_pigsty_paths=True))
    stack.up()
    before = modification_times(stack), processes(nodes, 1)
    stack.edit(etcd_pigsty_paths=False, etcd_textfile_dir="/nowhere")
    text = program.read_text()
    program.write_text(SECOND_CLIENT + text)

    result = stack.pulumi(*UP, "--continue-on-error", check=False)

    assert (modification_times(stack), processes(nodes, 1)) == before, result.text
    assert_refused(result)
    program.write_text(text)
    stack.write(inventory(nodes, 1, etcd_pigsty_paths=False))
    stack.up()


def test_parents_targets_and_a_destroy_cause_no_refusal(nodes, project, program):
    stack = project.stack({})
    stack.environment["ADDRESS"] = nodes.address(0)
    program.write_text(WITH_OTHER_RESOURCES)
    stack.pulumi(*UP, "--target", "**::machine")

    program.write_text(SECOND_CLIENT + WITH_OTHER_RESOURCES)
    assert_refused(stack.pulumi(*UP, check=False))
    assert traces(nodes, FIRST) == []

    program.write_text(WITH_OTHER_RESOURCES)
    stack.up()
    stack.pulumi(*UP, "--target", "**::machine")
    stack.pulumi("destroy", "--yes", "--run-program")
    assert traces(nodes, FIRST) == []
