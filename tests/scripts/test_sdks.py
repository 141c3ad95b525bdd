"""What rests on private interfaces, with the real engine and the lowest and the locked SDK."""

import pytest

from tests.scripts.host import ROOT
from tests.scripts.private_interfaces import (
    UP,
    Project,
    assert_a_failed_source_harms_nothing_else,
    assert_a_protected_preview_leaves_secrets_open,
    assert_a_refusal_lets_running_steps_finish,
)
from tests.support.packages import sdks

# The second update removes one resource and replaces another.
FAILED_STEP = """
cluster.run.current()
edited = "EDITED" in os.environ
if not edited:
    local.Command("removed", delete="touch deleted")
local.Command("replaced", delete="touch deleted", triggers=[edited])
local.Command("step", create="false" if edited else "true")
"""


@pytest.fixture(params=["lowest", "locked"])
def project(request, tmp_path, tmp_path_factory):
    if request.param == "locked":
        return Project(tmp_path, ROOT)
    return Project(tmp_path, sdks.python_path(request.param, tmp_path_factory.getbasetemp()))


def test_a_preview_of_a_protected_cluster_leaves_its_secrets_open(project):
    assert_a_protected_preview_leaves_secrets_open(project)


def test_a_failed_source_stops_no_other_cluster_and_deletes_nothing(project):
    assert_a_failed_source_harms_nothing_else(project)


@pytest.mark.parametrize("refused", ["cluster", "monitor"])
def test_a_refusal_fails_the_update_after_the_steps_of_another_cluster(project, refused):
    assert_a_refusal_lets_running_steps_finish(project, refused)


def test_a_failed_step_deletes_nothing_that_was_removed_or_replaced(project):
    project.pulumi(UP, THEN=FAILED_STEP)

    text = project.pulumi(f"{UP} --continue-on-error", succeeds=False, THEN=FAILED_STEP, EDITED="")

    assert "nothing is deleted" in text
    assert not (project.directory / "deleted").exists(), text
    assert "removed" in project.resources()


def test_an_sdk_without_an_interface_is_refused_before_any_change(tmp_path):
    project = Project(tmp_path, ROOT)
    then = "del pulumi.Output.resources; declare('etcd', '127.0.0.10')"
    text = project.pulumi(UP, succeeds=False, THEN=then)
    assert "lacks Output.resources" in text
    assert "install pulumi==" in text
    assert project.resources().keys() == {"own-test"}
