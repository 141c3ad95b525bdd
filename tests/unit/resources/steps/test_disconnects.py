"""The requests that close connections after an update's steps, and what stays pending."""

from unittest import mock

import pytest

from etcd_component.remote_agent.calls import Agent, CallAnswer, CallError
from etcd_component.resources.steps import disconnects
from etcd_component.shared.access.names import Names
from etcd_component.state.records.disconnects import UNTRIED
from tests.unit.helpers.plan.plans import plan_with

NAMES = ("etcd-1", "etcd-2", "etcd-3")
STARTED = 7


class Nodes:
    def __init__(self):
        self.calls, self.failing, self.unable, self.display = [], set(), set(), mock.Mock()

    def call(self, agent, words, stdin):
        command, *options = words
        assert stdin == "root's login"
        if (agent.name, command) in self.failing:
            raise CallError(agent, "it refuses")
        self.calls.append((agent.name, command, options[-1]))
        fault = "not supported" if agent.name in self.unable else ""
        return CallAnswer(agent, "", {"started": STARTED, "fault": fault})

    def disconnect(self, *users, forbidden=()):
        """Return what stays pending. `forbidden` has False for a disconnect, True for a restart."""
        task = disconnects.Disconnect(
            plan_with(), "ours", "root's login", dict.fromkeys(NAMES, UNTRIED)
        )
        task.run(Names(users), lambda restarts: "Patroni" if restarts in forbidden else "")
        return task.pending

    @property
    def warnings(self):
        return [str(each.args[0]) for each in self.display.warn.call_args_list]

    @property
    def restarted(self):
        return [name for name, *rest in self.calls if rest == ["rollout", str(STARTED)]]


@pytest.fixture
def nodes(monkeypatch):
    made = Nodes()
    monkeypatch.setattr(Agent, "call", lambda agent, *words, stdin: made.call(agent, words, stdin))
    monkeypatch.setattr(disconnects, "display", made.display)
    return made


def test_the_users_are_gone_before_any_connection_is_closed(nodes):
    assert (nodes.disconnect("app"), nodes.warnings) == ({}, [])
    first, *later = nodes.calls
    assert first == ("etcd-1", "retire", "app")
    assert sorted(later) == [(name, "disconnect", "0") for name in NAMES]


def test_nothing_is_closed_while_a_user_could_come_back(nodes):
    nodes.failing = {(name, "retire") for name in NAMES}
    assert ([*nodes.disconnect("app")], nodes.calls) == ([*NAMES], [])
    assert "may still be open on etcd-1, etcd-2 and etcd-3" in nodes.warnings[0]


def test_only_the_member_that_does_not_answer_stays_pending(nodes):
    nodes.failing = {("etcd-2", "disconnect")}
    assert (nodes.disconnect(), nodes.restarted) == ({"etcd-2": UNTRIED}, [])
    assert "may still be open on etcd-2: etcd-2: it refuses" in nodes.warnings[0]


def test_the_removal_applies_even_if_patroni_must_keep_its_connections(nodes):
    assert [*nodes.disconnect("app", forbidden={False})] == [*NAMES]
    assert nodes.calls == [("etcd-1", "retire", "app")]


def test_only_a_member_that_cannot_close_them_restarts(nodes):
    nodes.unable = {"etcd-2"}
    assert (nodes.disconnect(), nodes.restarted, nodes.warnings) == ({}, ["etcd-2"], [])


def test_a_forbidden_restart_stays_pending(nodes):
    nodes.unable = {"etcd-2"}
    assert (nodes.disconnect(forbidden={True}), nodes.restarted) == ({"etcd-2": STARTED}, [])
    assert nodes.warnings[0].endswith("the restart stays pending: Patroni")


def test_no_member_restarts_after_one_has_failed_to(nodes):
    nodes.unable, nodes.failing = {*NAMES}, {("etcd-2", "rollout")}
    assert nodes.disconnect() == {"etcd-2": STARTED, "etcd-3": STARTED}
    assert nodes.restarted == ["etcd-1"]
