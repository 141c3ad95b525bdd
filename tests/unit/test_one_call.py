"""Only `remote_agent/calls.py` calls the agent or the guest outside a Command."""

import ast

import pytest

from etcd_component.agent.commands import COMMANDS
from etcd_component.agent.runtime.parsing import parse
from etcd_component.remote_agent.call_table import CALLS
from tests.unit.helpers.source_code import PACKAGE, imports, sources, walk

THE_WAY = "remote_agent/calls.py"
RELAY = "status/collect/relay.py"
"""A stream, which has no end and no answer. The first line of its script is its proof."""
SHELL_COMMANDS = {
    "observe/connections/logins.py",
    "observe/connections/refused_logins.py",
    "observe/connections/switched_logins.py",
    "observe/nodes/clocks.py",
    "remote_agent/journal.py",
    "remote_agent/sudo_probe.py",
    "status/collect/nodes.py",
}
"""Modules that run tools of the system, such as `id` and `date`."""


def users(module, *names):
    """Return the modules outside `ssh` that use one of these names of a module."""
    wanted = tuple(f".{module}.{name}" for name in names)

    def used(path, tree):
        yield from imports(PACKAGE / path)
        for node in walk(tree):
            if isinstance(node, ast.Attribute) and node.attr in names:
                yield f".{ast.unparse(node)}"

    return {
        path
        for path, tree in sources().items()
        if not path.startswith(("ssh/", "agent/", "guest/", "shared/"))
        if module in (PACKAGE / path).read_text()
        if any(each.endswith(wanted) for each in used(path, tree))
    }


def test_no_other_module_sends_a_program_along():
    assert users("command_line", "with_loader", "guest") == {THE_WAY}
    assert users("command_line", "script") == {THE_WAY, RELAY}


def test_no_other_module_runs_the_installed_agent():
    running = users("client", "run_once", "run_command", "run_session", "start_command")
    assert running <= {THE_WAY, RELAY, *SHELL_COMMANDS}
    assert THE_WAY in running
    assert not running & (users("render", "NODE_PROGRAM") | users("paths", "PROGRAM"))


def test_only_calls_and_commands_look_for_the_proof():
    found = {each for each in users("command_line", "has_proof") if not each.startswith("state/")}
    assert found == {THE_WAY, "resources/steps/commands.py", "resources/engine/rerun_triggers.py"}


def test_no_caller_names_the_instance_by_hand():
    callers = users("calls", "Agent")
    assert "cli/commands/defrag.py" in callers
    for path in callers:
        words = {n.value for n in walk(sources()[path]) if isinstance(n, ast.Constant)}
        assert not words & {"--cluster", "--name", "--instance", "--owner"}, path


@pytest.mark.parametrize("name", CALLS)
def test_each_call_has_a_proof_and_fits_the_command_of_the_agent(name):
    call, command = CALLS[name], COMMANDS[name]
    assert call.key or call.has_proof
    assert call.has_proof == bool(command.limit)
    if call.name_flag:
        assert parse(command.options, "", [name, call.name_flag, "etcd-1"]).meant == "etcd-1"
        assert call.seconds >= command.limit
