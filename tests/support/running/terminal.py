"""A person at a pseudo-terminal of 80 columns."""

import contextlib
import os
import re
import select
import signal
import subprocess
import termios

CTRL_C = "\x03"
_SILENT_SECONDS = 240
_CONTROL = re.compile(r"\x1b\[[\d;?>=<$]*[a-zA-Z]|\x1b\].*?(?:\x07|\x1b\\)|\r")
_REPORTS = {b"\x1b[6n": b"\x1b[1;1R", b"\x1b[c": b"\x1b[?6c"}
"""What a terminal replies when a program asks for the cursor's position, or for its type."""


def converse(line, answers, directory, environment, status=0, *, must_ask=True):
    """Run a shell line, and type each answer once its prompt has appeared; return the screen."""
    ours, theirs = os.openpty()
    termios.tcsetwinsize(theirs, (50, 80))
    # Pulumi asks nothing on what it takes for a build machine.
    environment = {**environment, "TERM": "xterm", "PULUMI_DISABLE_CI_DETECTION": "true"}
    process = subprocess.Popen(
        ["setsid", "--ctty", "env", "--default-signal=INT", "bash", "-ec", line],
        cwd=directory,
        env=environment,
        **dict.fromkeys(("stdin", "stdout", "stderr"), theirs),
    )
    os.close(theirs)
    left, printed, seen = list(answers), b"", 0
    try:
        while chunk := _read(ours):
            printed += chunk
            for query, report in _REPORTS.items():
                os.write(ours, report * chunk.count(query))
            if left and left[0][0] in _text(printed[seen:]):
                answer, seen = left.pop(0)[1], len(printed)
                answer = answer() if callable(answer) else answer
                os.write(ours, (answer if answer == CTRL_C else f"{answer}\r").encode())
        assert (process.wait(), left if must_ask else []) == (status, [])
    finally:
        print(f"$ {line}\n{_text(printed)[-6000:]}")
        if process.poll() is None:
            os.killpg(process.pid, signal.SIGKILL)
            process.wait()
        os.close(ours)
    assert "Traceback" not in _text(printed)
    return _text(printed)


def _read(descriptor):
    assert select.select([descriptor], [], [], _SILENT_SECONDS)[0], "it waits for another answer"
    with contextlib.suppress(OSError):  # All programs have closed the terminal.
        return os.read(descriptor, 65536)
    return b""


def _text(printed):
    return _CONTROL.sub("", printed.decode(errors="replace"))
