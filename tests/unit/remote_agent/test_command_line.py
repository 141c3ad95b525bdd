"""The command lines for nodes, their standard input, and the proof that the agent ran."""

from __future__ import annotations

import pulumi
import pytest
from pulumi.runtime.rpc import UNKNOWN

from etcd_component.remote_agent import command_line
from etcd_component.state import last_update
from tests.unit.helpers.program.recording import Recording, cluster, record, recorded


def test_unprintable_characters_are_refused() -> None:
    for word in ("a\nb", "a\x00", "\x1b[0m", "a\r"):
        with pytest.raises(ValueError, match="unprintable"):
            command_line.quote(word)


# ---- standard input


def test_first_commands_run_the_script_on_standard_input() -> None:
    """Create, update and delete get the same standard input, so the command line says which."""
    inputs = recorded(cluster(2)).command("etcd-1-node").inputs
    assert inputs["create"].startswith("sudo -n sh -s -- claim ")
    assert inputs["update"].startswith("sudo -n sh -s -- claim ")
    assert inputs["delete"].startswith("sudo -n sh -s -- uninstall ")
    assert inputs["stdin"] == command_line.start_script("etcd-node")


# ---- proof that the agent ran


@pytest.mark.parametrize(
    "stdout",
    [
        "",
        "\n",
        "This account is currently not available.\n",
        "sudo -n sh -s -- claim --cluster etcd\n",
        command_line.start_script("etcd-node"),
        "it ran [etcd-node rollout done] and then something else\n",
        command_line.login_script("etcd-node"),
        command_line.if_present_script("etcd-1"),
        command_line.if_claimed_script(),
        "[etcd-node rollout done]",
    ],
)
def test_output_without_the_last_line_of_the_agent_is_no_proof(stdout: str) -> None:
    assert not command_line.has_proof(stdout)


def test_the_last_line_of_the_agent_is_proof() -> None:
    assert command_line.has_proof("etcd-1: fit\netcd-1: fit [etcd-node claim done]\n")
    assert command_line.has_proof("etcd-3 is removed [etcd-node remove-member done]")
    assert command_line.has_proof("all 3 targets are scraped [etcd-monitor serve done]")


def test_a_run_without_proof_fails_and_stops_the_update() -> None:
    for name, stdout in (("etcd-1-node", "Welcome!"), ("etcd-2-tls", "a secret")):
        recording = Recording()
        with pytest.raises(pulumi.RunError) as failed:
            record(cluster(2), state={name: {"stdout": stdout}}, recording=recording)
        message = str(failed.value)
        assert message.startswith(f"{name}: admin@10.10.10.1")
        assert "the agent did not run there" in message
        assert "forced command" in message
        # The output of commands with secrets on standard input is not shown.
        assert ("The last line of its output: 'Welcome!'" in message) is (name == "etcd-1-node")
        assert "a secret" not in message
        commands = set(recording.commands)
        assert name in commands
        assert "etcd-1-rollout" not in commands
        if name == "etcd-1-node":
            assert not {"etcd-1-binary", "etcd-1-tls", "etcd-1-config", "etcd-1-member"} & commands


def test_dependencies_on_a_failed_command_remain() -> None:
    # With `--continue-on-error` and `--target`, the outputs of a command can be unknown.
    state = {"etcd-1-member": {"stdout": UNKNOWN}}
    recording = recorded(cluster(2), state=state, before=last_update.LastUpdate())
    needs = recording.command("etcd-2-rollout").needs
    assert ("command:remote:Command", "etcd-1-member") in needs


def test_a_preview_needs_no_proof() -> None:
    state = {"etcd-1-node": {"stdout": "nothing that proves anything"}}
    assert "etcd-1-rollout" in recorded(cluster(1), preview=True, state=state).commands


def _logging(stdout: str, *before: str) -> object:
    """The new input `logging` of a Command, by its last output and its last `logging`."""
    inputs = {"create": "etcd-node claim", **({"logging": before[0]} if before else {})}
    previous = last_update.LastUpdate(
        commands={"etcd-1-node": last_update.RecordedCommand("etcd-1-node", inputs, stdout)}
    )
    return recorded(cluster(1), before=previous).command("etcd-1-node").inputs.get("logging")


def test_a_command_without_proof_runs_again_once() -> None:
    proof = "preflight passed [etcd-node claim done]"
    assert _logging(proof) is None
    assert _logging("") == "stdoutAndStderr"
    assert _logging(proof, "stdoutAndStderr") == "stdoutAndStderr"
    assert _logging("", "stdoutAndStderr") is None
