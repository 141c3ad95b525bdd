"""PAM modules and start files write into our output, and every reader skips their text."""

import time

import pytest

from etcd_component.observe.nodes import clocks
from etcd_component.remote_agent import command_line, transcript
from etcd_component.remote_agent.call_table import CALLS
from etcd_component.remote_agent.calls import Agent
from etcd_component.shared.io import output
from etcd_component.shared.protocol.result import Result
from etcd_component.ssh import client
from etcd_component.ssh.diagnosis.command_failures import failure_reason
from etcd_component.ssh.diagnosis.failures import Kind, kind_of
from etcd_component.state import last_update, results
from etcd_component.status.collect import nodes
from tests.support.running.waiting import NEVER
from tests.unit.helpers.nodes.local_shell import NODE, with_start_file
from tests.unit.helpers.program.recording import cluster, record, recorded
from tests.unit.helpers.state.exported import export, record_of

WARNING = "Your password will expire in 6 day(s).\n"
LINES = [WARNING, "\r\n\n", '{"audit": 1}\n']
UNFINISHED = "  {no} newline"
PROOF = "ok [etcd-node any done]\n"


def with_text(stdout, text):
    """Return the output with the text at each line's boundary, and last with it at all of them."""
    lines = stdout.splitlines(keepends=True)
    once = ["".join([*lines[:at], text, *lines[at:]]) for at in range(len(lines) + 1)]
    return [*once, text.join(["", *lines, ""])]


@pytest.mark.parametrize("text", LINES)
def test_a_step_keeps_its_proof_and_a_result_of_several_lines(text):
    result = Result(revoked=tuple(map(str, range(1000))), restarted=True)
    for stdout in with_text(f"ok\n{result.encode()}{PROOF}", text):
        assert (command_line.has_proof(stdout), results.decode(stdout)) == (True, result)
        shown = results.messages(stdout) + transcript.for_people(stdout.splitlines())
        assert "result v" not in "".join(shown)


def test_a_result_follows_an_unfinished_line(capsys, monkeypatch):
    monkeypatch.setattr(output._State, "last", "ok")
    output.prove("etcd-node", "join", Result(repair=1).encode())
    assert results.decode(f"ok\n{UNFINISHED}{capsys.readouterr().out}") == Result(repair=1)


def test_a_similar_line_before_the_result_is_not_part_of_the_real_one():
    stdout = f'result v1: {{"rejoin": 9}}\n{Result(repair=1).encode()}{PROOF}'
    assert results.decode(stdout) == Result(repair=1)


@pytest.mark.parametrize("text", [*LINES, UNFINISHED])
def test_every_call_keeps_its_answer(monkeypatch, text):
    for command, call in CALLS.items():
        for stdout in with_text(f'{{"{call.key}": 1}}\n{PROOF}', text):
            monkeypatch.setattr(client, "run_command", lambda *_, stdout=stdout: (0, stdout, ""))
            assert Agent(NODE).call(command).document == ({call.key: 1} if call.key else {})


def test_a_state_with_such_text_has_the_same_record_and_repeats_no_step():
    clean, noisy = (export(recorded(cluster(1))) for _ in range(2))
    for resource in noisy["deployment"]["resources"]:
        if command_line.has_proof(stdout := str(resource.get("outputs", {}).get("stdout"))):
            resource["outputs"]["stdout"] = with_text(f"{stdout}\n", WARNING)[-1]
    assert clean != noisy
    states = [last_update.parse(each) for each in (clean, noisy)]
    assert record_of(states[0]) == record_of(states[1])
    commands = record(cluster(1), before=states[1]).node_commands
    expected = record(cluster(1), before=states[0]).node_commands
    for name, command in commands.items():
        assert command.inputs.get("logging") == expected[name].inputs.get("logging"), name


def test_short_scripts_keep_their_answers(monkeypatch, tmp_path):
    (tmp_path / "id").write_text("#!/bin/sh\necho 1000")
    (tmp_path / "sudo").write_text('#!/bin/sh\nshift; printf 7; exec "$@"')
    for program in tmp_path.iterdir():
        program.chmod(0o700)
    with_start_file(monkeypatch, f"PATH={tmp_path}:$PATH; trap 'echo 0' EXIT")
    monkeypatch.setattr(client, "prepare", lambda *_: NODE)
    assert int(time.time()) <= clocks._read_time(NODE.login) <= time.time()
    assert kind_of(nodes.login_failure(NODE.login, NEVER)) is Kind.SUDO
    assert client.run_command(NODE, "sudo -n echo own", b"", NEVER)[1].startswith("own\n")


@pytest.mark.parametrize(
    ("status", "error", "cause"),
    [
        (1, "etcd-node: the disk is full\n", "etcd-node: the disk is full"),
        (127, "sh: 1: exec: python3: not found\n", "the node has no Python"),
    ],
)
def test_a_failure_keeps_its_cause(status, error, cause):
    for stderr in with_text(error, WARNING):
        assert failure_reason(NODE.login, status, stderr).startswith(cause)


def test_a_result_that_is_torn_within_its_line_counts_as_missing():
    torn = Result(repair=1).encode().replace("pair", f"{WARNING}pair")
    assert results.decode(torn + PROOF) is None
