"""Which failed logins stop a preview or a deletion, and which only cause a warning."""

import asyncio
from dataclasses import replace
from unittest.mock import Mock

import pulumi
import pytest

from etcd_component.inventory import Configuration
from etcd_component.observe.connections import logins, refused_logins
from etcd_component.plan.checks import CheckStage, run_stages
from etcd_component.plan.observations import OutdatedLogin
from etcd_component.resources.engine.run import EngineRun
from etcd_component.resources.review import observation, phases
from etcd_component.ssh import client
from etcd_component.state.last_update import parse
from etcd_component.state.records.stack import StackRecord
from tests.unit.cli.stacks import state_of
from tests.unit.helpers.plan.checking import having_seen, in_run
from tests.unit.helpers.plan.plans import stack_plan_of
from tests.unit.helpers.program.recording import cluster, recorded
from tests.unit.helpers.state.exported import stack_of, state_after

SUDO = 1, "", "sudo: a password is required"


@pytest.fixture(scope="module")
def previous():
    return stack_of(state_after(recorded(cluster(3))))


def edited(seq, **values):
    model = cluster(3)
    instances = (replace(each, **values) if each.seq == seq else each for each in model.instances)
    return replace(model, instances=tuple(instances))


def outcome(model, previous, *, may_refuse=True):
    plan = in_run(stack_plan_of(previous, model), needs_all_steps=may_refuse)
    plan = refused_logins.observe(plan, ["etcd-1"])
    found = run_stages(plan, CheckStage.LOGINS)
    return "error" * len(found.refusals) + "warning" * len(found.warnings)


def of_deletions(previous, login):
    """Return the refusal of an update that has this login, and registers no Command."""
    (first,) = cluster(1).instances
    model = replace(cluster(1), instances=(replace(first, node=replace(first.node, login=login)),))
    plan = observation.inspect_deletions(stack_plan_of(previous, model))
    (refusal,) = run_stages(plan, CheckStage.DELETIONS).refusals
    return str(refusal)


@pytest.mark.parametrize(
    ("model", "answer", "expected"),
    [
        (cluster(3, log_level="warn"), SUDO, "error"),
        (edited(1, rejoin=1), SUDO, "error"),
        (edited(2, rejoin=1), SUDO, "warning"),
        (edited(2, repair=1), SUDO, "warning"),
        (edited(2, lost=True), SUDO, "warning"),
        (cluster(3, quota_bytes=2**34), SUDO, "warning"),
        (cluster(3), (255, "", "Permission denied (publickey)"), "warning"),
        (cluster(3), (255, "", "Connection timed out"), ""),
        (cluster(3), (0, "0\n", ""), ""),
    ],
)
def test_the_recovery_of_another_member_is_not_refused(
    monkeypatch, previous, model, answer, expected
):
    monkeypatch.setattr(client, "run_once", lambda *_: answer)
    assert outcome(model, previous) == expected
    assert outcome(model, previous, may_refuse=False) == (expected and "warning")


@pytest.mark.parametrize(("cloud_init", "expected"), [(0, ""), (1, "error")])
def test_cloud_init_may_still_set_up_sudo(monkeypatch, cloud_init, expected):
    answers = iter([SUDO, (cloud_init, "", "")])
    monkeypatch.setattr(client, "run_once", lambda *_: next(answers))
    node = cluster(3).instances[0].node
    model = edited(1, node=replace(node, login=replace(node.login, boot_seconds=300)))
    assert outcome(model, StackRecord()) == expected


def test_a_deletion_gets_the_fix_for_sudo_unless_another_login_works(monkeypatch):
    monkeypatch.setattr(client, "run_once", lambda login, *_: SUDO if login.sudo else (0, "0", ""))
    before, login = (
        stack_of(parse(state_of(recorded(cluster(1))))),
        cluster(1).instances[0].node.login,
    )
    assert logins.problem(login) in of_deletions(before, login)
    root = replace(login, user="root", sudo=False)
    assert "`etcd-cluster relogin`" in of_deletions(before, root)


@pytest.mark.parametrize(
    ("model", "is_preview", "is_whole", "only_warns"),
    [
        (edited(2, rejoin=1), True, True, True),
        (cluster(3, quota_bytes=2**34), True, True, True),
        (cluster(3), True, False, True),
        (cluster(3), True, True, False),
        (edited(2, rejoin=1), False, True, False),
    ],
)
def test_a_deletion_that_would_fail_lets_a_recovery_run_first(
    monkeypatch, previous, model, is_preview, is_whole, only_warns
):
    line = Mock(is_whole_update=is_whole, is_on=lambda _: False, replaced=())
    run = EngineRun(previous, invoked=Mock(line=line))
    monkeypatch.setattr(phases.run, "current", lambda: run)
    monkeypatch.setattr(phases.sdk, "show_errors_once", Mock())
    monkeypatch.setattr("pulumi.warn", warn := Mock())
    monkeypatch.setattr(pulumi.runtime, "is_dry_run", lambda: is_preview)
    outdated = OutdatedLogin(model.instances[0].node.login, ("etcd-1-backup",), "it is denied")
    update = phases.UpdateReview(Configuration((model,), ()))
    update._plan = having_seen(stack_plan_of(previous, model), outdated_logins=[outdated])
    check = update._check_deletions(None)
    if only_warns:
        asyncio.run(check)
        warn.assert_called_once()
        assert "nothing is deleted" in warn.call_args.args[0]
    else:
        with pytest.raises(pulumi.RunError, match="nothing is deleted"):
            asyncio.run(check)


def test_a_slow_sudo_holds_up_no_update(monkeypatch, previous):
    slow = client._timeout_failure(cluster(1).instances[0].node.login, 9, has_sudo=True, starts=1)
    monkeypatch.setattr(logins, "problem", lambda _: slow)
    assert outcome(cluster(3, log_level="warn"), previous) == ""
