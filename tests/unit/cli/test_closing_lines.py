"""An update closes with what is left to do. The messages go from a plan to the terminal."""

import json
from functools import partial

import pulumi
import pytest

from etcd_component.advice.message import (
    FAILS_WHEN_APPLIED,
    RECOVERY_OUTCOME,
    Message,
    Rank,
    ShownMessages,
)
from etcd_component.cli.engine.messages import Messages
from etcd_component.cli.engine.report import ProgressReport
from etcd_component.cli.progress import Progress
from etcd_component.model import resource_types
from etcd_component.plan.patroni import demotions, rule
from etcd_component.resources.messages import display
from etcd_component.resources.review.reporter import Reporter
from tests.unit.helpers.messages import run_under_cli
from tests.unit.helpers.plan.checking import in_run
from tests.unit.helpers.plan.demotions import client, planned, scope, used

NEW_ROOT = used(root_password=None, root_password_generation=2)


@pytest.fixture
def update(monkeypatch, capsys):
    """Give a function that returns what an update prints at once, and what at its end."""
    report = ProgressReport(Progress(""), ShownMessages(), is_preview=False)

    def send(severity, message):
        event = {"severity": severity, "message": message}
        report.read_event(json.dumps({"diagnosticEvent": event}))

    run_under_cli(monkeypatch)

    def run(*edit, status=0, is_in_doubt=False, code="", event=None):
        stack, reporter = in_run(planned(*edit), is_preview=False), Reporter(None)
        monkeypatch.setattr(pulumi, "info", partial(send, "info"))
        monkeypatch.setattr(pulumi, "warn", partial(send, "warning"))
        reporter.show_client_notices(stack)
        reporter.warn(*demotions.warn_of_possible(stack), *rule.warnings(stack))
        display.summary("The outcome.", on_success="The outcome. All is done.")
        if event:
            report.read_event(json.dumps(event))
        if is_in_doubt:
            display.summary("Another primary.", Rank.URGENT, code=code)
        above = capsys.readouterr().out
        report.conclude(status, with_diff=False)
        closing = capsys.readouterr().out.partition("The outcome.")[2]
        assert "etcd-message" not in above + closing
        return above, closing

    return run


@pytest.mark.parametrize("status", [0, 1])
def test_the_steps_for_clients_come_last(update, status):
    _, closing = update(used(), client(cert_generation=2), status=status)
    assert "give them the new ones" in closing
    assert "etcd-cluster client" in closing


@pytest.mark.parametrize("trouble", [{}, {"status": 1}, {"is_in_doubt": True}])
def test_a_precaution_is_named_again_only_after_trouble(update, trouble):
    above, closing = update(used(), NEW_ROOT, **trouble)
    assert "demotes its primary" in above
    assert ("demotes its primary" in closing) is bool(trouble)


@pytest.mark.parametrize("code", ["", FAILS_WHEN_APPLIED])
def test_an_update_that_fails_only_for_a_primary_is_told_as_done(update, code):
    _, closing = update(used(), NEW_ROOT, status=1, is_in_doubt=True, code=code)
    assert ("All is done." in closing) is bool(code)
    assert "demotes its primary" in closing


def error_of(kind, name, text):
    urn = f"urn:pulumi:prod::etcd::{kind}::{name}"
    return {"diagnosticEvent": {"urn": urn, "severity": "error", "message": text}}


LEAVE = f"{resource_types.CLUSTER}${resource_types.INSTANCE}$command:remote:Command"


@pytest.mark.parametrize(
    ("event", "is_done"),
    [
        (error_of("pulumi:pulumi:Stack", "etcd-prod", "access still works"), True),
        (error_of(LEAVE, "etcd-3-member", 'exit status 1: running "leave": no quorum'), False),
        (error_of(LEAVE, "etcd-3-member", "dial tcp: i/o timeout"), False),
        (error_of("aws:ec2/instance:Instance", "db-2", "it is protected"), False),
        ({"stdoutEvent": {"message": "^C received; cancelling."}}, False),
    ],
    ids=["the program", "a command", "a connection", "another resource", "Ctrl-C"],
)
def test_an_update_whose_deletions_stop_is_not_told_as_done(update, event, is_done):
    """The engine tells the program that the deletions have ended, but not how."""
    failure = {"status": 1, "is_in_doubt": True, "code": FAILS_WHEN_APPLIED}
    _, closing = update(used(), NEW_ROOT, event=event, **failure)
    assert ("All is done." in closing) is is_done


@pytest.mark.parametrize("rank", [Rank.NOTE, Rank.URGENT])
def test_the_outcome_of_a_recovery_comes_last_and_revives_no_settled_warning(rank):
    messages = Messages(ShownMessages(), is_preview=False)
    messages.add(Message("Settled.", afterwards=""))
    messages.add(Message("Primary.", code=RECOVERY_OUTCOME, rank=rank, is_summary=True))
    messages.add(Message("Task.", rank=Rank.URGENT, afterwards="Task."))
    messages.add(Message("Fence.", rank=Rank.URGENT))
    messages.add(Message("Fence.", rank=Rank.URGENT))
    printed = messages.summary(has_succeeded=True) + messages.closing_lines(has_succeeded=True)
    assert printed.replace("warning: ", "").split() == ["Fence.", "Task.", "Primary."]


@pytest.mark.parametrize(("size", "is_needed"), [(1, True), (3, False)])
def test_the_end_of_a_needed_pause_is_left(update, size, is_needed):
    _, closing = update(used(size), used(size, log_level="warn"), scope(paused=True))
    assert ("run `patronictl resume`" in closing) == is_needed


def test_the_steps_before_an_update_are_not_repeated(update):
    above, closing = update(used(), client(password_generation=2), scope(servers=()))
    assert "Before the update" in above
    assert "Before the update" not in closing
    assert "the new password at once" in closing


@pytest.mark.parametrize(
    "edit", [(used(), used(election_timeout=15000)), (used(1), used(1, revoked=("1f",)))]
)
def test_a_risk_that_may_show_later_is_repeated(update, edit):
    assert "demotes its primary" in update(*edit)[1]


@pytest.mark.parametrize("follows", ["", "1"])
def test_a_preview_leaves_only_harmless_steps_to_its_update(monkeypatch, follows):
    stack = in_run(
        planned(used(), client(cert_generation=2, password_generation=2)), is_preview=True
    )
    run_under_cli(monkeypatch, update_follows=bool(follows))
    monkeypatch.setattr(pulumi, "info", (said := []).append)
    monkeypatch.setattr(pulumi, "warn", said.append)
    Reporter(None).show_client_notices(stack)
    assert "the new password at once" in "".join(said)
    assert ("give them the new ones" in "".join(said)) is not bool(follows)


def test_an_update_does_not_begin_with_the_notice_of_its_preview(monkeypatch, capsys):
    stack, shown = planned(used(), NEW_ROOT, scope(servers=())), ShownMessages()
    for is_preview in True, False:
        screen = Messages(shown, is_preview=is_preview)
        monkeypatch.setattr(display, "show", screen.add)
        run_under_cli(monkeypatch, update_follows=is_preview)
        Reporter(None).show_client_notices(in_run(stack, is_preview=is_preview))
        closing = screen.closing_lines(has_succeeded=True)
        assert ("Before the update" in capsys.readouterr().out + closing) is is_preview
    assert "give the new one" in closing


@pytest.mark.parametrize("variables", [{}, {"ETCD_CLUSTER_MESSAGES": "99 ?"}])
def test_pulumi_and_a_command_of_another_release_get_no_mark(monkeypatch, variables):
    for name, value in variables.items():
        monkeypatch.setenv(name, value)
    monkeypatch.setattr(pulumi, "warn", (shown := []).append)
    display.show(Message("pause, then resume", rank=Rank.URGENT, afterwards="resume"))
    assert shown == ["pause, then resume"]
