"""A "yes" applies only what was previewed, whether we ask or Pulumi does."""

from dataclasses import replace

import pytest
import yaml

from dev.driver.stack import CHECKOUT
from dev.nodes.inspection import FIRST, traces
from tests.live.conftest import inventory
from tests.support.running.terminal import converse

pytestmark = pytest.mark.slow


@pytest.mark.parametrize(
    ("options", "question"), [("", "Update the stack"), ("-- --diff", "perform this update?")]
)
def test_a_file_that_appears_during_the_question_stops_the_update(
    nodes, project, tmp_path, options, question
):
    file = tmp_path / "hosts.yml"
    file.write_text(yaml.safe_dump(inventory(nodes, 1)["inventory"]))
    stack = replace(project, forked={}).stack({"inventoryFile": str(file)})

    def edit_and_agree():
        (tmp_path / "group_vars").mkdir()
        (tmp_path / "group_vars" / "all.yml").write_text("etcd_snapshot_count: 9000")
        return "yes"

    environment = project.environment | stack.environment | {"PULUMI_STACK": stack.name}
    environment["PATH"] = f"{CHECKOUT}/.venv/bin:{environment['PATH']}"
    line = f"! etcd-cluster up {options}"
    screen = converse(line, [(question, edit_and_agree)], project.program, environment)
    assert "group_vars has changed since the preview" in " ".join(screen.split())
    assert traces(nodes, FIRST) == []
