"""Windows gets one line. It is imitated by its name, and by taking away what it lacks."""

import subprocess
import sys
from pathlib import Path

import pytest

pytestmark = pytest.mark.slow

WINDOWS = """
import importlib.metadata, os, runpy, signal, socket, ssl, subprocess, sys, tempfile
sys.platform = "win32"
sys.modules.update(dict.fromkeys("fcntl grp pty pwd resource syslog termios tty".split()))
del signal.SIGHUP, signal.SIGKILL, os.getuid, os.geteuid, os.killpg, os.O_NOFOLLOW, socket.AF_UNIX
"""
LINE = "Windows is not supported; run this on Linux, macOS or WSL\n"


def on_windows(code, *words, first=""):
    done = subprocess.run(
        [sys.executable, "-c", first + WINDOWS + code, *words],
        cwd=Path(__file__).parents[2],
        capture_output=True,
        text=True,
        check=False,
    )
    return done.returncode, done.stdout + done.stderr


def test_a_command():
    assert on_windows("import etcd_component.__main__", "--version") == (1, LINE)


def test_a_program_gets_the_error_that_pulumi_shows_without_a_traceback():
    program = """
for name in "run_stack", "EtcdCluster", "NodeArgs":
    try:
        getattr(__import__("etcd_component"), name)
    except pulumi.RunError as error:
        print(error)
"""
    assert on_windows(program, first="import pulumi") == (0, 3 * LINE)


def test_the_plugin():
    assert on_windows("runpy.run_path('plugin/__main__.py')") == (1, LINE)
