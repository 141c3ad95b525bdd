"""A deletion whose SSH login in the state no longer works names `relogin`, which mends it."""

from dataclasses import replace

import pytest

from etcd_component.advice.remedy import steps
from etcd_component.model import Backup, Login
from etcd_component.observe.connections import logins, outdated_logins
from etcd_component.plan.checks import CheckStage, run_stages
from etcd_component.ssh.diagnosis.failures import Kind, failure
from etcd_component.state import last_update
from etcd_component.state.steps import login_of
from tests.unit.cli.stacks import state_of
from tests.unit.helpers.plan.checking import having_seen, in_run
from tests.unit.helpers.plan.plans import stack_plan_of
from tests.unit.helpers.program.recording import cluster, node, recorded
from tests.unit.helpers.state.ssh_logins import OTHER_KEY, as_logged_in, relogin_result
from tests.unit.helpers.state.transports import steps_of, updated, with_openssh

DENIED = failure("admin@host: Permission denied (publickey)", kind=Kind.DENIED)
SILENT = "Connection timed out"
BASTION = Login("10.0.0.1", 22, "hop", False, OTHER_KEY, None, False, "ssh-ed25519 BBBB")
CHANGES = {
    "key": ({"private_key": OTHER_KEY}, DENIED),
    "user": ({"user": "root", "sudo": False}, DENIED),
    "port": ({"port": 2222}, "Connection refused"),
    "bastion": ({"bastion": BASTION}, SILENT),
}


@pytest.fixture(params=CHANGES)
def change(request, monkeypatch):
    """All machines accept only logins with these values."""
    values, reason = CHANGES[request.param]
    monkeypatch.setattr(logins, "problem", lambda each: reason * (replace(each, **values) != each))
    return values


def refusal(exported, model, clusters=None):
    previous = last_update.parse(exported)
    registered = steps_of(updated(model, before=exported))
    plan = in_run(stack_plan_of(previous, model), commands=registered, whole_stack=not clusters)
    if clusters:
        own = tuple(replace(model, name=name) for name in clusters)
        plan = replace(plan, configuration=replace(plan.configuration, clusters=own))
    plan = having_seen(plan, outdated_logins=outdated_logins.find_for_deletions(plan))
    return next(map(str, run_stages(plan, CheckStage.DELETIONS).refusals), "")


def test_a_deleted_line_names_relogin_and_passes_after_it(change):
    before, model = state_of(recorded(cluster(2))), as_logged_in(cluster(1), **change)
    text = refusal(before, model)
    names = "etcd-2-guard, etcd-2-member, etcd-2-node and etcd-2-removal-check"
    assert f"{names} on admin@10.10.10.11, port 22" in text
    assert [step.line for step in steps(text)] == ["etcd-cluster relogin", "pulumi up"]
    _, (after,) = relogin_result(before, model)
    assert refusal(after, model) == ""
    (claim,) = (r for r in after["deployment"]["resources"] if r["urn"].endswith("::etcd-2-node"))
    assert login_of(claim["outputs"]) == replace(node("10.10.10.11").login, **change)


@pytest.mark.parametrize(
    ("values", "reason"), [({"port": 2222}, SILENT), ({"user": "ops"}, DENIED)]
)
def test_with_openssh_a_changed_setting_needs_an_update_before_the_removal(
    monkeypatch, values, reason
):
    monkeypatch.setattr(logins, "problem", lambda each: reason * (replace(each, **values) != each))
    before, smaller = updated(with_openssh(cluster(2))), with_openssh(cluster(1), **values)
    assert "update once without the removal first" in refusal(before, smaller)
    assert refusal(updated(with_openssh(cluster(2), **values), before=before), smaller) == ""


def test_backups_that_are_turned_off_are_a_deletion_too(change):
    before = state_of(recorded(cluster(1, backup=Backup())))
    assert "etcd-1-backup" in refusal(before, as_logged_in(cluster(1), **change))


def test_no_login_is_tried_without_a_deletion(monkeypatch):
    monkeypatch.setattr(logins, "problem", lambda _: pytest.fail("a login was tried"))
    model = as_logged_in(cluster(2), private_key=OTHER_KEY)
    assert refusal(state_of(recorded(cluster(2))), model) == ""


def test_a_cluster_of_another_call_is_not_taken_for_deleted(change):
    before = state_of(recorded(cluster(1), cluster(1, "etcd-b", rm_pkg=True)))
    model = as_logged_in(cluster(1), **change)
    assert refusal(before, model, {"etcd"}) == ""
    assert "etcd-b-1-node" in refusal(before, model)


def test_a_lost_machine_needs_no_login(change):
    model = cluster(3)
    lost = replace(model, instances=(*model.instances[:2], replace(model.instances[2], lost=True)))
    before = state_of(recorded(lost, before=last_update.parse(state_of(recorded(model)))))
    assert refusal(before, as_logged_in(cluster(2), **change)) == ""


@pytest.mark.parametrize(("reason", "is_refused"), [(SILENT, False), (DENIED, True)])
def test_without_any_working_login_only_a_denied_one_is_refused(monkeypatch, reason, is_refused):
    monkeypatch.setattr(logins, "problem", lambda _: reason)
    assert bool(refusal(state_of(recorded(cluster(2))), cluster(1))) == is_refused


def test_another_machine_behind_the_same_address_is_no_candidate():
    gone, stays = (replace(node("10.0.0.9").login, port=port) for port in (2201, 2202))
    today = replace(stays, private_key=OTHER_KEY)
    assert logins.candidates(gone, [today], {gone, stays}) == [replace(today, port=2201)]
