"""What comes between the start of the program and the function of a command."""

import errno
import os
from unittest.mock import Mock

import pytest

from etcd_component.agent.commands import NODE
from etcd_component.agent.install import removal
from etcd_component.agent.probes import survey
from etcd_component.agent.report import serve_metrics
from etcd_component.agent.runtime import frame, last_refusal
from etcd_component.agent.system import waits
from etcd_component.shared.diagnosis.symptom import SymptomRefusal
from etcd_component.shared.io.output import OnlyWaited, Refusal
from etcd_component.shared.operations.verdict import RefuseVerdict
from tests.unit.agent.command_lines import ROLLOUT, events, start

__all__ = ["events", "start"]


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


@pytest.fixture
def step(start, machine, monkeypatch):
    """Runs a command that raises an error, or none. Returns the refusal that the node has then."""
    machine.paths.last_refusal.parent.mkdir(exist_ok=True)
    monkeypatch.setattr(frame, "_explain_failure", lambda *_: "")

    def run(line, error=None):
        monkeypatch.setattr(frame.Subcommand, "load", lambda _: Mock(side_effect=error))
        assert start(line)[0] == (error is not None)
        return last_refusal.reason(machine.paths)

    return run


def test_refusal_is_kept_until_its_step_runs_again(step):
    assert step(ROLLOUT, Refusal("too\n  low")) == "too low"
    assert step("etcd-node tls --owner ours") == "too low"
    assert step(ROLLOUT) == ""


def test_any_step_of_a_later_update_drops_the_refusal(step, machine):
    step(ROLLOUT, Refusal("too low"))
    os.utime(machine.paths.last_refusal, (1, 1))
    assert step("etcd-node preflight") == "too low"
    assert step("etcd-node tls --owner ours") == ""


def test_another_stack_neither_records_nor_drops_a_refusal(step):
    assert step("etcd-node claim --owner theirs", Refusal("not yours")) == ""
    assert step("etcd-node claim --owner ours", Refusal("too low")) == "too low"
    assert step("etcd-node claim --owner theirs", Refusal("not yours")) == "too low"


def test_only_a_refused_step_of_a_claimed_machine_is_recorded(step, machine):
    assert step(ROLLOUT, SymptomRefusal("etcd-2 is down")) == ""
    assert step(ROLLOUT, OnlyWaited("the join of etcd-2 has failed")) == ""
    assert step("etcd-node preflight", Refusal("no")) == ""
    assert step("etcd-node drop-user", Refusal("no")) == ""
    assert step(ROLLOUT, ConnectionResetError()) == ""
    assert step("etcd-node space --owner ours", Refusal("no")) == ""
    machine.paths.claim.unlink()
    assert step("etcd-node claim --owner ours", Refusal("no")) == ""


@pytest.fixture
def symptom(start, monkeypatch):
    """Every command fails with this symptom, whose cause the probes would see."""
    error = SymptomRefusal("no login", "Guess")
    monkeypatch.setattr(frame.Subcommand, "load", lambda _: Mock(side_effect=error))
    monkeypatch.setattr(survey, "explain_run", lambda *_: "a slow disk")
    return error


def test_a_command_that_only_reads_seeks_no_cause(start, symptom):
    assert start(ROLLOUT) == (1, "etcd-node: a slow disk\n")
    assert start("etcd-node status") == (1, f"etcd-node: {symptom}\n")


def test_a_program_without_probes_reports_the_symptom(symptom, capsys):
    assert frame.main(NODE._replace(explain=""), ROLLOUT.split()[1:]) == 1
    assert "".join(capsys.readouterr()) == f"etcd-node: {symptom}\n"


def test_no_cause_is_sought_before_the_options_are_read(start, symptom, events, monkeypatch):
    monkeypatch.setattr(frame, "parse", Mock(side_effect=symptom))
    assert start(ROLLOUT) == (1, f"etcd-node: {symptom}\n")
    assert events == []


@pytest.mark.parametrize("words", ["leave", "removal-check", "drop-user", "exporter --remove"])
def test_a_refused_removal_is_recorded(step, words):
    assert step(f"etcd-node {words} --owner ours", Refusal("no")) == "no"
    assert step(f"etcd-node {words} --owner ours") == ""


def test_the_refusal_of_a_guard_is_recorded(step, monkeypatch):
    monkeypatch.setattr(removal, "authorize", lambda _: RefuseVerdict("it is protected"))
    assert step("etcd-node leave --owner ours", Refusal("not reached")) == "it is protected"


def test_a_step_that_a_full_disk_has_ended_is_recorded(step):
    full = OSError(errno.ENOSPC, "No space left on device", "/data/x")
    assert "No space left on device (/data/x). Free space" in step(ROLLOUT, full)


def test_a_machine_that_a_failed_uninstall_has_released_gets_no_file(step, machine):
    def release_and_fail(_):
        machine.paths.claim.unlink()
        raise Refusal("no")

    assert step("etcd-node uninstall --owner ours", release_and_fail) == ""
