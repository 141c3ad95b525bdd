"""The program, started with Python in place of Pulumi."""

import subprocess
import sys
from pathlib import Path


def test_it_fails_and_names_the_command_to_run():
    command = [sys.executable, Path(__file__).parents[2]]
    done = subprocess.run(command, env={}, capture_output=True, text=True, check=False)
    assert done.returncode
    assert "Run `pulumi preview`" in done.stderr
    assert "Traceback" not in done.stderr
