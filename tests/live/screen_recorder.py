"""Runs `etcd-cluster` on a terminal, and compares what a person sees with the golden files."""

import os
import sys

from dev.driver.patience import PATIENT
from dev.driver.stack import NO_CHECKPOINTS
from tests.screens import golden
from tests.support.running.terminal import converse

_QUESTION = "[y/N] "


class Recorder:
    def __init__(self, stack):
        self._stack = stack
        self.names, self.differences = [], []

    def record(self, name, command="up"):
        """Run a command, and agree if it asks. With WRITE_SCREENS, its golden file is written."""
        file, writes = golden.FOLDER / f"{name}.txt", os.environ.get("WRITE_SCREENS")
        expected = file.read_text() if file.exists() else ""
        printed = self._run(command)
        self._stack.project.new_file("screen").write_text(printed)
        found = golden.differences(name, expected, self._masked(printed))
        self._stack.collect_secrets()
        self.names.append(name)
        if found and writes:
            file.write_text(self._masked(printed))
        else:
            self.differences += found

    def _masked(self, printed):
        lab = self._stack.project.lab
        return golden.masked(printed, lab.naming.subnet, lab.home)

    def _run(self, command):
        project = self._stack.project
        environment = project.environment | project.forked[project.program] | NO_CHECKPOINTS
        environment |= PATIENT | {
            "PULUMI_STACK": self._stack.name,
            "PULUMI_SKIP_CONFIRMATIONS": "false",
        }
        # Lines are broken after the masking, or the length of an address would move the breaks.
        script = (
            f"stty cols 9999; unset COLUMNS; echo '$ etcd-cluster {command}';"
            f' TERM=dumb "{sys.executable}" -m etcd_component {command} || echo "[exit status $?]"'
        )
        return converse(script, [(_QUESTION, "y")], project.program, environment, must_ask=False)
