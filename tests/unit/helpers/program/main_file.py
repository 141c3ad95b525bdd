"""Runs the checkout's `__main__.py`, the program that users get from `init`."""

import runpy
from pathlib import Path
from unittest import mock

import pulumi

MAIN_FILE = str(Path(__file__).parents[4] / "__main__.py")


def run_main_file():
    """Run the program. If it exits after a refusal, raise that RunError."""
    # The program tunes the garbage collector of its process, which all tests share.
    with mock.patch("gc.set_threshold"), mock.patch("gc.freeze"):
        try:
            runpy.run_path(MAIN_FILE)
        except SystemExit as end:
            if isinstance(end.__context__, pulumi.RunError):
                raise end.__context__ from None
            raise
