"""An update closes with what is left to do. The messages go from a plan to the terminal."""

import json
from functools import partial

import pulumi
import pytest

from etcd_component.cli.engine.report import ProgressReport
from etcd_component.cli.engine.screen import Screen
from etcd_component.cli.progress import Progress
from etcd_component.model import summary_mark
from etcd_component.plan.patroni import demotions
from etcd_component.resources.messages import display
from etcd_component.resources.review.reporter import Reporter
from tests.unit.helpers.plan.checking import in_run
from tests.unit.helpers.plan.demotions import client, planned, scope, used

NEW_ROOT = used(root_password=None, root_password_generation=2)


@pytest.fixture
def update(monkeypatch, capsys):
    """Give a function that returns what an update prints at once, and what at its end."""
    report = ProgressReport(Progress(""), Screen(), is_preview=False)

    def send(severity, message):
        event = {"severity": severity, "message": message}
        report.read_event(json.dumps({"diagnosticEvent": event}))

    monkeypatch.setenv(summary_mark.VARIABLE, summary_mark.ALL_MARKS)
    monkeypatch.setenv(summary_mark.STEPS_VARIABLE, "1")

    def run(*edit, status=0, is_in_doubt=False):
        stack, reporter = in_run(planned(*edit), is_preview=False), Reporter(None)
        monkeypatch.setattr(pulumi, "info", partial(send, "info"))
        monkeypatch.setattr(pulumi, "warn", partial(send, "warning"))
        reporter.client_notices(stack)
        reporter.warn(*demotions.possible(stack))
        display.summary("The outcome.", is_warning=is_in_doubt)
        above = capsys.readouterr().out
        report.conclude(status, with_diff=False)
        closing = capsys.readouterr().out.partition("The outcome.")[2]
        assert "[on success]" not in above + closing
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


def test_of_a_pause_only_its_end_is_left(update):
    above, closing = update(used(1), used(1, log_level="warn"))
    assert "patronictl pause" in above
    assert "patronictl pause" not in closing
    assert "scope main: if you have paused it, run `patronictl resume`" in closing


def test_the_steps_before_an_update_are_not_repeated(update):
    above, closing = update(used(), client(password_generation=2), scope(servers=()))
    assert "Before the update" in above
    assert "Before the update" not in closing
    assert (above + closing).count("the new password at once") == 1
    assert "Now take the steps" in closing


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
    monkeypatch.setenv(summary_mark.UPDATE_FOLLOWS, follows)
    monkeypatch.setattr(pulumi, "info", (said := []).append)
    monkeypatch.setattr(pulumi, "warn", said.append)
    Reporter(None).client_notices(stack)
    assert "the new password at once" in "".join(said)
    assert ("give them the new ones" in "".join(said)) is not bool(follows)


def test_pulumi_and_an_older_command_get_no_mark_of_steps(monkeypatch):
    monkeypatch.setenv(summary_mark.VARIABLE, summary_mark.ALL_MARKS)
    monkeypatch.setattr(pulumi, "warn", (shown := []).append)
    display.warn("pause, then resume", afterwards="resume")
    assert shown == ["pause, then resume"]
