"""The results of steps: from the agent into the state, and from the state of release 0.2."""

import itertools
import json
import shlex
from dataclasses import replace
from pathlib import Path

import pytest

from etcd_component.agent.commands import NODE
from etcd_component.agent.monitor.commands import MONITOR
from etcd_component.agent.runtime import frame
from etcd_component.agent.runtime.parsing import parse
from etcd_component.agent.runtime.result import Result
from etcd_component.agent.system import output
from etcd_component.agent.system.waits import Waits
from etcd_component.model import Monitor, Restore
from etcd_component.state import formats, last_update, results
from tests.unit.exported import export, state_after
from tests.unit.recording import cluster, node, recorded

LAST = "a sentence [etcd-node join done]"
RELEASED = Path(__file__).parents[2] / "released" / "0.2" / "state.json"


def printed(script, program=NODE):
    """The output of the agent for a command line, without running the command."""
    words = shlex.split(script.replace("\\\n", " "))
    word = next(word for word in words if word in program.commands)
    argv = [word, *itertools.dropwhile(lambda word: word not in {"--cluster", "--owner"}, words)]
    command = program.commands[word]
    options = parse(command.options, program.name, argv)
    return frame._result(frame.Run(program, word, command, options, Waits())) + LAST


@pytest.mark.parametrize(
    "settings",
    [
        {"rm_pkg": True, "revoked": ("12", "7"), "unmanaged_access": "remove"},
        {"rm_data": False, "restore": Restore(2, survivor="etcd-1")},
    ],
)
def test_the_agent_records_what_the_mocks_do_and_what_a_deletion_will_do(settings):
    model = cluster(2, **settings)
    second = replace(model.instances[1], learner=True, rejoin=3, repair=4)
    model = replace(model, instances=(model.instances[0], second))
    before = state_after(recorded(cluster(1)))
    recording = recorded(model, before=before, monitor=Monitor(node("10.10.10.20")))
    for name, command in recording.node_commands.items():
        if name.endswith("-login"):
            continue
        program = MONITOR if name.startswith("monitor") else NODE
        real = printed(command.inputs.get("update") or command.inputs["create"], program)
        mocked = results.decode(results.mocked_output(command.inputs))
        assert replace(results.decode(real), run="") == replace(mocked, agent=""), name
        assert "mirror.example" not in real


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
    state = state_after(recorded(cluster(1)), without="-rollout", stdout=stdout)
    assert state.instances["etcd-1"].joined == (member != "waiting")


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
