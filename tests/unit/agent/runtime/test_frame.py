"""What comes between the start of the program and the function of a command."""

import os
import sys
from unittest.mock import Mock

import pytest

from etcd_component.agent import __main__ as entry
from etcd_component.agent.report import serve_metrics
from etcd_component.agent.runtime import frame
from etcd_component.agent.system import locking, process, waits

ROLLOUT = "etcd-node rollout --owner ours"


@pytest.fixture
def events(machine, monkeypatch):
    """The locks that root takes on a claimed machine, and the commands that it gets to."""
    seen = []
    machine.write(machine.paths.claim, "owner=ours\nname=etcd-1\n")
    monkeypatch.setattr(frame.Command, "load", lambda _: lambda run: seen.append(run.word))
    monkeypatch.setattr(locking, "hold", lambda _, name, *rest: seen.append(f"lock {name}"))
    monkeypatch.setattr(os, "geteuid", lambda: 0)
    return seen


@pytest.fixture
def start(events, monkeypatch, capsys):
    """Runs a command line without its settings for the process. Returns status and output."""
    for owner, name in (
        (entry, "gc"),
        (entry, "atexit"),
        (frame, "gc"),
        (frame, "signal"),
        (os, "umask"),
        (process, "clean_environment"),
    ):
        monkeypatch.setattr(owner, name, Mock())

    def run(line):
        monkeypatch.setattr(sys, "argv", line.split())
        return entry.main(), "".join(capsys.readouterr())

    return run


def test_step_runs_under_the_lock_of_its_cluster_and_prints_a_result(start, events):
    status, output = start(ROLLOUT)
    assert (status, events) == (0, ["lock etcd", "rollout"])
    assert output.lstrip().startswith("result v")


def test_command_for_people_prints_no_result(start):
    assert start("etcd-node preflight") == (0, "done [etcd-node preflight done]\n")


def test_step_of_another_stack_does_not_run(start, events):
    status, output = start("etcd-node rollout --owner theirs")
    assert (status, events) == (1, ["lock etcd"])
    assert "another stack" in output


@pytest.mark.parametrize(
    ("line", "message"),
    [
        ("etcd-node rolout", "there is no subcommand `rolout`"),
        (f"{ROLLOUT} --cluster ../ssh", "`../ssh` is not a cluster name"),
    ],
)
def test_wrong_name_is_refused_before_any_lock(start, events, line, message):
    status, output = start(line)
    assert (status, events) == (1, [])
    assert message in output


def test_only_root_runs_a_step(start, events, monkeypatch):
    monkeypatch.setattr(os, "geteuid", lambda: 1000)
    assert start(ROLLOUT) == (1, "etcd-node: only root can do this; run it with sudo\n")
    assert events == []


@pytest.mark.parametrize("value", ['{"lok": 1}', "[]"])
def test_unknown_waits_are_refused(start, events, monkeypatch, value):
    monkeypatch.setenv(waits.VARIABLE, value)
    status, output = start(ROLLOUT)
    assert (status, events) == (1, [])
    assert f"{waits.VARIABLE} is not an object of these" in output


@pytest.mark.parametrize("program", ["etcd-node", "etcd-monitor"])
def test_name_of_the_file_selects_the_program(start, program):
    status, output = start(f"/usr/local/sbin/{program} --help")
    assert status == 0
    assert output.startswith(f"usage: {program} COMMAND")


def test_scrape_is_served_without_the_frame(start, events, monkeypatch):
    monkeypatch.setattr(serve_metrics, "serve", lambda cluster: events.append(f"scrape {cluster}"))
    assert start("etcd-node serve-metrics --cluster pg") == (0, "")
    assert events == ["scrape pg"]


def test_program_without_arguments_prints_its_usage(start):
    assert start("etcd-node") == start("etcd-node --help")


def test_read_only_command_takes_no_lock_and_adds_nothing_to_its_output(start, events):
    assert start("etcd-node space") == (0, "")
    assert events == ["space"]
