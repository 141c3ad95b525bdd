"""Run Pulumi on a terminal, and type the passphrase at its prompt."""

import contextlib
import os
import pty
import select
import subprocess
import termios

from dev.driver.run import SECONDS, Outcome
from dev.driver.stack import PASSPHRASE


def with_typed_passphrase(stack, *argv, directory=None):
    """The outcome of a command whose environment has no passphrase."""
    assert stack.state().has_passphrase, "make it with `project.stack(..., passphrase=True)`"
    variables = stack.project.environment | stack.environment
    # Pulumi does not prompt where a variable shows a CI system.
    environment = {
        **{name: value for name, value in variables.items() if "PASSPHRASE" not in name},
        "PULUMI_DISABLE_CI_DETECTION": "1",
        "TERM": "xterm",
    }
    keyboard, terminal = pty.openpty()
    termios.tcsetwinsize(terminal, (50, 200))
    process = subprocess.Popen(
        ["pulumi", "--color", "never", *argv, "--diff", "--stack", stack.name],
        cwd=directory or stack.project.program,
        env=environment,
        stdin=terminal,
        stdout=terminal,
        stderr=terminal,
        start_new_session=True,
    )
    os.close(terminal)
    printed, typed = b"", False
    try:
        # Reading fails once the process has closed the terminal.
        with contextlib.suppress(OSError):
            while select.select([keyboard], [], [], SECONDS)[0]:
                printed += os.read(keyboard, 65536)
                if b"to remember):" in printed and not typed:
                    typed = True
                    os.write(keyboard, f"{PASSPHRASE}\r".encode())
        assert typed, printed.decode()
        return Outcome(process.wait(SECONDS), printed.decode().replace("\r", ""))
    finally:
        process.kill()
        os.close(keyboard)
