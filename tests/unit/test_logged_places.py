"""No process starts, and no failure is dropped, without a line in the log of `-v`."""

import ast
import re

import pytest

from tests.unit.helpers.source_code import called, faults, sources, walk

STARTS = re.compile(
    r"subprocess\.(run|Popen|call|check_\w+|get\w*output)|asyncio\.create_subprocess_\w+"
    r"|os\.(system|popen|fork\w*|exec\w+|(posix_)?spawn\w*)|pty\.(spawn|fork)"
)
ORDINARY = {
    *("KeyboardInterrupt", "SystemExit", "Empty", "BlockingIOError", "ProcessLookupError"),
    *("FileNotFoundError", "BrokenPipeError", "ExtensionNotFound", "InvalidValue"),
    "ConnectionRefusedError",  # It is the answer of a port that is free.
    "IndexError",  # A queue that several threads share is empty.
    "TimeoutError",  # It ends each round of a poll.
}
"""Exceptions that are expected answers, and not failures."""
ON_NODES = "agent/", "guest/"
WITHOUT_LOG = (
    *ON_NODES,
    *("advice/", "etcd_api/", "shared/"),  # They are packed into the agent.
    *("model/", "manual/", "plan/", "preview/", "render/"),  # They only compute.
    *("command_lines/", "text/", "toolchain/"),
    *("inventory/checks/", "inventory/schema/", "inventory/values/", "state/values.py"),
    "inventory/option_faults/",  # An error of parsing is the fault that they report.
    *("debug_log/", "cli/verbose.py", "cli/terminal.py", "cli/progress.py"),  # They print the log.
    "cli/prompts/askpass.py",  # It polls with a timeout.
)


def process_starts(tree):
    for node in walk(tree):
        names = []
        if isinstance(node, ast.ImportFrom):
            names = [f"{node.module}.{each.name}" for each in node.names]
        elif isinstance(node, ast.Call):
            parts = (each for each in (node.func, *node.args) if isinstance(each, ast.Attribute))
            names = [f"{getattr(each.value, 'id', '')}.{each.attr}" for each in parts]
        if any(map(STARTS.fullmatch, names)):
            yield node, "use debug_log.children"


def are_ordinary(kinds):
    return all(each and ast.unparse(each).rpartition(".")[2] in ORDINARY for each in kinds)


def dropped_errors(tree):
    """A handler that names its error passes it on, as a message or a value."""
    for node in walk(tree):
        if called(node) == "suppress" and not are_ordinary(node.args):
            yield node, "use debug_log.errors.ignoring"
        elif isinstance(node, ast.ExceptHandler) and not node.name:
            is_logged = any(called(each) == "log_ignored" for each in ast.walk(node))
            kinds = getattr(node.type, "elts", [node.type])
            if not (is_logged or isinstance(node.body[-1], ast.Raise) or are_ordinary(kinds)):
                yield node, "call debug_log.errors.log_ignored"


def test_processes_start_only_where_they_are_logged():
    found = faults(process_starts, [path for path in sources() if not path.startswith(ON_NODES)])
    assert {each.partition(":")[0] for each in found} == {
        "debug_log/children.py",
        # The agent shares these two, so they use `call_log` directly.
        "shared/backups/stores/s3/command.py",
        "shared/backups/stores/sftp_session.py",
        "resources/messages/interruption.py",  # Its shell only prints a message.
    }


def test_every_dropped_error_is_logged():
    assert not faults(dropped_errors, [p for p in sources() if not p.startswith(WITHOUT_LOG)])


@pytest.mark.parametrize(
    ("find", "source"),
    [
        (process_starts, "subprocess.check_output(['ssh'])"),
        (process_starts, "partial(subprocess.run, ['ssh'])"),
        (process_starts, "from subprocess import Popen"),
        (process_starts, "os.system('pulumi up')"),
        (dropped_errors, "with contextlib.suppress(FileNotFoundError, ValueError): read()"),
        (dropped_errors, "try: read()\nexcept OSError: text = ''"),
    ],
)
def test_a_bypass_is_found(find, source):
    assert len([*find(ast.parse(source))]) == 1
