"""Start, timeout and end of a run of the agent."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

import pytest

from dev.waiting import eventually
from etcd_component.agent.system import process
from tests.support.running.waiting import NEVER, has_ended, written_pid
from tests.unit.agent.fake_machine import IMPORT_AGENT


def run(script: str, **more: str) -> subprocess.CompletedProcess[str]:
    argv = [sys.executable, "-c", f"{IMPORT_AGENT}{script}"]
    return subprocess.run(
        argv,
        capture_output=True,
        text=True,
        check=False,
        env=more,
        stdin=subprocess.DEVNULL,
    )


def program(statements: str) -> str:
    """A script that runs these statements as a command without locks."""
    return f"""
import os, signal, time
from pathlib import Path
from etcd_component.agent.runtime import frame
from etcd_component.shared.io import output
frame.Subcommand.load = lambda self: function
def function(run):
{statements}
command = frame.Subcommand("", "", locks=(), needs_root=False, claimed=False)
node = frame.Program(
    "etcd-node", Path("/nonexistent"), "", {{"do": command}}, "", lambda run: "the last words"
)
sys.exit(frame.main(node, ["do"]))
"""


def test_all_modules_are_imported_before_waiting_for_a_lock() -> None:
    """The run that holds the lock may replace the agent's file."""
    done = run(
        """
import os
import concurrent.futures.thread, http.client, ssl  # once for all commands, as this takes time
from etcd_component.agent import commands
from etcd_component.agent.runtime import frame
os.geteuid = lambda: 0
load, read = frame.Subcommand.load, set()
frame.Subcommand.load = lambda self: load(self) and (lambda run: None)
frame.locking.hold = lambda *_: read.update(sys.modules)
all_commands = commands.NODE.commands.items()
names = [name for name, command in all_commands if command.limit and command.locks]
for name in names:
    if os.fork() == 0:
        frame.main(commands.NODE, [name, "--cluster", "no-such", "--owner", "x"])
        later = set(sys.modules) - read
        late = [module for module in later if module.startswith("etcd_component.")]
        print(f"{name} loaded {late} later" if read else f"{name} locked nothing", flush=True)
        os._exit(0)
    os.wait()
print(*names)
"""
    )
    *lines, names = done.stdout.splitlines()
    assert len(names.split()) > 10, done.stderr
    assert {f"{name} loaded [] later" for name in names.split()} <= set(lines)


def test_timeout_message_names_the_current_step() -> None:
    # The alarm is held back until the step has begun, which may take longer than the limit.
    blocking = "import signal; signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGALRM])"
    statements = f"""
    output.doing('sleeping')
    signal.pthread_sigmask(signal.SIG_UNBLOCK, [signal.SIGALRM])
    time.sleep({NEVER})
"""
    done = run(blocking + program(statements), ETCD_NODE_WAITS='{"limit": 1}')
    assert done.returncode == 124
    first, details, last = done.stderr.splitlines()
    assert first == last
    assert details == "the last words"
    assert "gave up after 1 s while sleeping" in last


def test_run_that_does_not_stop_after_its_timeout_is_killed() -> None:
    statements = f"""
    frame._GRACE = 1
    try:
        time.sleep({NEVER})
    finally:
        time.sleep({NEVER})
"""
    done = run(program(statements), ETCD_NODE_WAITS='{"limit": 1}')
    assert done.returncode == 124
    assert "gave up after 1 s" in done.stderr


@pytest.mark.parametrize("child", ["sleep 60 & ", "trap '' TERM; sleep 60 & "])
def test_child_processes_end_before_the_cleanup(tmp_path: Path, child: str) -> None:
    """A package manager starts other programs, which must not continue after the cleanup."""
    pid_file = tmp_path / "pid"
    # `cat` ends when the run begins to wait for the program. The time limit then comes at once.
    line = f"{child} echo $! >{pid_file}; cat; kill -ALRM $PPID; wait"
    statements = f"""
    from etcd_component.agent.system import process
    from tests.support.running.waiting import has_ended
    frame._GRACE, process._GRACE, process._LAST_GRACE = {NEVER}, 0.3, 5
    try:
        process.run("sh", "-c", {line!r})
    finally:
        output.complain(f"ended: {{has_ended(int(Path({str(pid_file)!r}).read_text()))}}")
"""
    done = run(program(statements), ETCD_NODE_WAITS=f'{{"limit": {NEVER}}}')
    assert done.returncode == 124
    assert done.stderr.splitlines()[0] == "ended: True"


def test_timeout_of_a_program_also_kills_its_child_processes(tmp_path, monkeypatch):
    pid_file, communicate = tmp_path / "pid", subprocess.Popen.communicate
    # The time begins only when the child runs.
    monkeypatch.setattr(
        subprocess.Popen, "communicate", lambda *call: written_pid(pid_file) and communicate(*call)
    )
    line = f"echo x; sleep {NEVER} & echo $! >{pid_file}; wait"
    done = process.run("sh", "-c", line, seconds=0.5)
    assert (done.status, done.out) == (-9, "x\n")
    eventually("the process ends", lambda: has_ended(written_pid(pid_file)), NEVER, pause=0.01)


@pytest.mark.parametrize("signal", ["SIGINT", "SIGTERM"])
def test_stopped_run_says_that_it_can_be_repeated(signal: str) -> None:
    done = run(program(f"    os.kill(os.getpid(), signal.{signal})\n    time.sleep(5)"))
    assert done.returncode == 1
    assert done.stderr == ("etcd-node: stopped while starting; it is safe to run this again\n")


def test_refusal_is_printed_after_long_output() -> None:
    done = run(program("    output.say('line\\n' * 1000)\n    output.refuse('the reason')"))
    assert done.returncode == 1
    assert done.stdout.splitlines()[-1] == "(more lines omitted)"
    assert done.stderr == "etcd-node: the reason\n"


def test_refusal_with_details_begins_and_ends_with_the_reason() -> None:
    """Pulumi prints the command line above the message, and people read the first or last line."""
    done = run(program("    output.refuse('the reason', 'a log\\n' * 1000)"))
    lines = done.stderr.splitlines()
    assert lines[0] == lines[-1] == "etcd-node: the reason"
    assert set(lines[1:-1]) == {"a log", "(more lines omitted)"}


def test_refusal_without_details_is_one_line() -> None:
    assert run(program("    output.refuse('the reason')")).stderr == "etcd-node: the reason\n"


def test_agent_runs_without_standard_streams(tmp_path: Path) -> None:
    script = tmp_path / "script"
    script.write_text(
        f"""{IMPORT_AGENT}
from pathlib import Path
from etcd_component.agent import __main__
sys.argv = ["etcd-node", "nonsense"]
status = __main__.main()
Path({str(tmp_path / "status")!r}).write_text(f"{{status}} {{sys.stdin.buffer.read()}}")
"""
    )
    line = f"exec {sys.executable} {script} <&- >&- 2>&-"
    subprocess.run(["sh", "-c", line], check=False, timeout=30)
    assert (tmp_path / "status").read_text() == "1 b''"
