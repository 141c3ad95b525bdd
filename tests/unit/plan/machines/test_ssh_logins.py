"""The checks of failed logins name all members concerned, and repeat no secret."""

from dataclasses import replace

import pytest

from etcd_component.advice.remedy import Action, by_hand
from etcd_component.observe.connections import logins, outdated_logins
from etcd_component.plan.checks import CheckStage, run_stages
from etcd_component.plan.observations import HostingMachine
from etcd_component.plan.types import UndeclaredMember, UnfinishedDestroy
from etcd_component.ssh.connections.probe import Answer
from etcd_component.ssh.diagnosis.failures import Kind, failure
from tests.unit.helpers.codes import Code
from tests.unit.helpers.plan.checking import having_seen, in_run
from tests.unit.helpers.plan.plans import stack_plan_of
from tests.unit.helpers.program.recording import cluster
from tests.unit.helpers.state.transports import with_openssh

PRINTED = "+ export PGPASSWORD=hunter2; + exit 1"
"""A login script with `set -x` prints this."""
MODEL = cluster(1)
(INSTANCE,) = MODEL.instances


def problem_of(stage, **seen):
    plan = run_stages(
        having_seen(in_run(stack_plan_of(None, MODEL), is_preview=True), **seen), stage
    )
    (problem,) = (*plan.refusals, *plan.warnings)
    return problem


@pytest.mark.parametrize(
    ("is_new", "code"), [(True, "machine-not-ready"), (False, "machine-not-checked")]
)
def test_a_warning_about_a_machine_hides_a_secret_that_it_printed(is_new, code):
    node = replace(INSTANCE.node, resource_ids=frozenset({"vm"}))
    answers = {
        HostingMachine("etcd-1", node, INSTANCE, is_new): Answer(node.login, problem=PRINTED)
    }
    found = problem_of(CheckStage.MACHINES, machines=answers)
    assert found == Code(code, why="+ export PGPASSWORD<hidden>")
    assert "(+ export PGPASSWORD<hidden>)" in found.text


@pytest.mark.parametrize("kind", [Kind.SUDO, Kind.DENIED])
def test_a_refused_login_hides_a_secret_and_keeps_its_remedy(kind):
    failed = failure(PRINTED, by_hand(Action.OTHER, "mend it"), kind)
    text = str(problem_of(CheckStage.LOGINS, refused_logins={"etcd-1": failed}))
    assert "hunter2" not in text
    assert text.endswith("mend it")


@pytest.mark.parametrize(
    ("model", "code"), [(MODEL, "ssh-login-may-fail"), (with_openssh(MODEL), "ssh-login-fails")]
)
def test_a_denied_key_is_certain_to_fail_only_the_steps_that_use_the_same_ssh(model, code):
    failed = failure("Permission denied", by_hand(Action.OTHER, "mend it"), Kind.DENIED)
    plan = in_run(stack_plan_of(None, model), is_preview=True, needs_all_steps=True)
    plan = run_stages(having_seen(plan, refused_logins={"etcd-1": failed}), CheckStage.LOGINS)
    assert [*plan.refusals, *plan.warnings] == [Code(code)]


def test_members_of_two_clusters_that_leave_one_machine_are_both_named(monkeypatch):
    monkeypatch.setattr(logins, "explain_outdated", lambda *_: "Permission denied")
    stack = stack_plan_of(None, MODEL, cluster(1, "other"))
    plans = tuple(
        replace(
            plan,
            undeclared=(
                UndeclaredMember(f"{plan.cluster.name}-2", INSTANCE.node, is_retained=False),
            ),
            unfinished_destroy=UnfinishedDestroy((), survivors=()),
        )
        for plan in stack.clusters
    )
    outdated = outdated_logins.find_for_leaving_members(replace(stack, clusters=plans))
    found = problem_of(CheckStage.UNDO_DESTROY, outdated_logins=outdated)
    assert found == Code("recorded-login-fails", names="etcd-2 and other-2")
    assert found.text == (
        "Pulumi deletes with the SSH login in the state, which no longer works, so nothing is"
        " deleted:\n  etcd-2 and other-2 on admin@10.10.10.10, port 22: Permission denied\nThe"
        " state needs today's login"
    )
