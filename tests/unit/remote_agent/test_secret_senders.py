"""Outside a Command, only `remote_agent/calls.py` can send a secret, and it checks sudo first."""

import ast

from tests.unit.helpers.source_code import PACKAGE, imports, sources, walk

THE_WAY = "remote_agent/calls.py"
RELAY = "status/collect/relay.py"
"""It only copies bytes that TLS protects."""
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


def test_no_other_module_runs_a_command_past_the_check_of_sudo():
    running = users("client", "run_once", "run_command", "run_session", "start_command")
    assert running <= {THE_WAY, RELAY, *SHELL_COMMANDS}
    assert THE_WAY in running
