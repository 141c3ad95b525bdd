"""The results of steps: from the agent into the state, and from the state of release 0.2."""

import json
from dataclasses import replace
from pathlib import Path

import pytest

from etcd_component.agent.runtime import frame
from etcd_component.model import Monitor, Restore
from etcd_component.remote_agent import mock_run
from etcd_component.resources.steps.instance.steps import Steps
from etcd_component.shared.io import output
from etcd_component.shared.protocol.result import Result
from etcd_component.state import formats, last_update, results
from tests.unit.helpers.program.recording import cluster, node, record, recorded
from tests.unit.helpers.state.exported import export, record_of, state_after

LAST = "a sentence [etcd-node join done]"
RELEASED = Path(__file__).parents[2] / "released" / "0.2" / "state.json"


def printed(line):
    """The output of the agent for a command line, without running the command."""
    return frame._result(mock_run.read(f"etcd-node {line}")) + LAST


@pytest.mark.parametrize(
    "settings",
    [
        {"rm_pkg": True, "revoked": ("12", "7"), "unmanaged_access": "remove"},
        {"rm_data": False, "restore": Restore(2, survivor="etcd-1")},
    ],
)
def test_a_step_without_a_result_is_read_as_the_agent_would_record_it(settings):
    model = cluster(2, **settings)
    second = replace(model.instances[1], learner=True, rejoin=3, repair=4)
    model = replace(model, instances=(model.instances[0], second))
    before = state_after(recorded(cluster(1)))
    recording = recorded(model, before=before, monitor=Monitor(node("10.10.10.20")))
    for name, command in recording.node_commands.items():
        if name.endswith("-login"):
            continue
        stdout = mock_run.output(command.inputs)
        assert results.decode(stdout) == results.read(command.inputs, ""), name
        assert "mirror.example" not in stdout


@pytest.mark.parametrize(
    ("flag", "message"),
    [(["--rejion"], "has no option `--rejion`"), ([("--rejoin", "x")], "--rejoin needs a number")],
)
def test_a_program_fails_under_mocks_if_the_agent_refuses_its_flag(monkeypatch, flag, message):
    monkeypatch.setattr(Steps, "counters", flag)
    with pytest.raises(output.Refusal, match=message):
        record(cluster(1))


@pytest.mark.parametrize(
    "line",
    [
        "sudo -n /usr/local/sbin/etcd-node leave --founders x",
        "/usr/local/sbin/etcd-node laeve",
        "/usr/local/sbin/etcd-monitor serve --cluster etcd",
        "sh -s -- guard --remove-data",
        "sh -s -- uninstall .etcd-node/etcd-node-etcd-1 /etc/etcd/etcd/claim --safeguard",
    ],
)
@pytest.mark.parametrize("script", ["create", "update", "delete"])
def test_mocks_read_every_command_line(script, line):
    with pytest.raises(output.Refusal, match="has no"):
        mock_run.output({"create": "sh -s", "update": "sh -s", script: line})


def test_no_two_runs_print_the_same():
    assert len({printed("join --owner x") for _ in range(2)}) == 2


@pytest.mark.parametrize("script", ["join", "preflight --owner x", "drop-user --owner x"])
def test_people_and_removals_get_no_result(script):
    assert printed(script) == LAST


def test_a_long_result_after_a_long_output_is_whole_and_a_sentence_is_last(capsys, monkeypatch):
    monkeypatch.setattr(output._State, "lines", 0)
    result = Result(revoked=tuple(str(10**38 + n) for n in range(2000)), serves='ü\n\u2028"')
    output.say("more\n" * 500 + "a sentence")
    output.prove("etcd-node", "join", result.encode())
    stdout = capsys.readouterr().out
    assert results.decode(stdout) == result
    assert max(map(len, stdout.splitlines())) < 4000
    assert stdout.splitlines()[-1] == LAST


@pytest.mark.parametrize("stdout", ["result v9: {}\nanother program", f"result v9: 1\nhi\n{LAST}"])
def test_similar_lines_of_others_are_no_result(stdout):
    assert results.decode(stdout) is None


@pytest.mark.parametrize(
    ("line", "problem"),
    [
        ("v2: {}", "results of version 2"),
        *((f"v1: {text}", "damaged") for text in ("{", "[]", '{"x": 1}', '{"rejoin": "1"}')),
    ],
)
def test_an_unknown_result_is_an_unknown_format(line, problem):
    state = export(recorded(cluster(1)), stdout={"etcd-1-member": f"result {line}\n{LAST}"})
    with pytest.raises(formats.UnknownFormat, match=problem):
        formats.require_known(state["deployment"])


@pytest.mark.parametrize("member", ["waiting", "running", "joined"])
def test_a_waiting_founder_has_not_joined(member):
    stdout = {"etcd-1-member": Result(member=member).encode() + LAST}
    state = state_after(
        recorded(cluster(1)),
        without=lambda each: each.name.endswith(("-rollout", "-ready")),
        stdout=stdout,
    )
    assert record_of(state).instances["etcd-1"].is_member == (member != "waiting")


def test_a_founder_that_once_waited_is_a_member_after_a_removal_has_dropped_its_rollout():
    stdout = {"etcd-3-member": Result(member="waiting").encode() + LAST}
    state = state_after(recorded(cluster(3)), without="etcd-3-rollout", stdout=stdout)
    founder = record_of(state).instances["etcd-3"]
    assert (founder.is_member, founder.bootstrapping) == (True, False)


def test_a_state_may_mix_results_with_steps_of_release_0_2():
    state = json.loads(RELEASED.read_text())
    for resource in state["deployment"]["resources"]:
        if resource["urn"].endswith("::etcd-1-rollout"):
            resource["outputs"]["stdout"] = Result(version="3.7.1").encode() + LAST
    previous = last_update.parse(state)
    assert previous.result("etcd-1", "rollout") == Result(version="3.7.1")
    assert previous.result("etcd-2", "rollout").version.startswith("3.6.")
    claim = previous.result("etcd-2", "node")
    assert (len(claim.agent), claim.data) == (64, "/data/etcd")
    assert "data" in claim.uninstall_removes
    assert previous.result("etcd-9", "node") == Result()


def test_a_result_is_read_after_a_greeting_without_a_newline(capsys, monkeypatch):
    monkeypatch.setattr(output._State, "last", "")
    output.prove("etcd-node", "binary", Result(version="3.6.16").encode())
    assert results.decode("Ahoy" + capsys.readouterr().out).version == "3.6.16"
