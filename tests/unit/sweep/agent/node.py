"""The agent's fake machine as a world of the sweep."""

import contextlib
import io
import itertools
import os
import shlex
import shutil
import sys
from functools import partial
from pathlib import Path

import pytest

from etcd_component.agent.commands import NODE
from etcd_component.agent.runtime import frame
from etcd_component.agent.system.process import Done
from etcd_component.shared.io import files, output
from tests.unit.agent.fake_cluster import PID
from tests.unit.agent.fake_etcd import ROOT
from tests.unit.sweep.agent.systemd import QUERIES, Systemd
from tests.unit.sweep.effects import effect, unrecorded
from tests.unit.sweep.harness import Command, Failed, World

_QUERIES = {
    *("journalctl", "ip", "stat", "apt-cache", "dpkg-query", "rpm", "repoquery", "status"),
    *(
        "version",
        "--version",
        "--no-act",
        "--compare-versions",
        "-ISc",
        "--get-default-zone",
        *QUERIES,
    ),
}
_NEW_OUTPUT = {"last": "ready", "doing": "starting", "lines": 0, "terms": "", "warnings": ()}
_NEW_OUTPUT |= {"is_annotating": False, "annotated": ()}


class _ProgramError(Exception):
    pass


class Node(World):
    def __init__(self, system, etcd):
        super().__init__(system.root)
        self.system, self.etcd, self.paths = system, etcd, system.paths
        self.systemd = Systemd(self.root)
        self.programs = {"systemctl": self.systemd}
        """Fakes of `process.run`, by the program's name. `system` answers for the others."""
        self.queries = {*_QUERIES}
        """A program is an effect unless its command line has one of these words."""
        self.states, self.checks = [], []
        """Functions that return more of the state, and that assert more after each run."""
        self.pids, self._next_pid = set(), itertools.count(PID + 1)
        self.systemd.on_start[self.paths.unit] = self._start_etcd
        self.systemd.on_stop[self.paths.unit] = etcd.running.clear

    def command(self, line, stdin=ROOT, program=NODE):
        return Command(f"{program.name} {line.split()[0]}", partial(self.run, line, stdin, program))

    def run(self, line, stdin=ROOT, program=NODE):
        """Run a command line like a new process, and return its output. Raises Failed."""
        printed, pid = io.StringIO(), next(self._next_pid)
        given = io.BytesIO(stdin if isinstance(stdin, bytes) else stdin.encode())
        program = program._replace(directory=self.root / "run")
        with pytest.MonkeyPatch.context() as patch, contextlib.ExitStack() as stack:
            patch.setattr(sys, "stdin", io.TextIOWrapper(given))
            patch.setattr(sys, "stdout", printed)
            patch.setattr(sys, "stderr", printed)
            patch.setattr(os, "getpid", lambda: pid)
            patch.setattr(output, "_State", type("_State", (), _NEW_OUTPUT))
            self.pids.add(pid)
            stack.callback(self.pids.remove, pid)
            status = frame.main(program, shlex.split(line))
        if status:
            raise Failed(f"{line.split()[0]}: {printed.getvalue()}")
        return printed.getvalue()

    def run_program(self, *argv, **options):
        name = Path(argv[0]).name
        text = " ".join(argv).replace(f"{self.root}/", "")
        is_query = self.queries & {name, *argv}
        try:
            with unrecorded() if is_query else effect(text, failure=_ProgramError()):
                return self.programs.get(name, self.system._run_program)(*argv, **options)
        except _ProgramError:
            return Done(1, "", f"{name}: Input/output error")

    def state(self):
        found = super().state() | self.systemd.state()
        found |= {f"etcd {name}": value for name, value in self.etcd.snapshot().items()}
        found |= {f"user {name}": tuple(entry) for name, entry in self.system.users.items()}
        for more in self.states:
            found |= more()
        return found

    def check(self):
        for check in self.checks:
            check()

    def reboot(self):
        self.systemd.shut_down()
        shutil.rmtree(self.root / "run")
        (self.root / "run/systemd/system").mkdir(parents=True)
        self.systemd.boot()

    def _start_etcd(self):
        own = self.paths
        # The unit ignores the status of `stamp`, which stops the unit to prevent a start.
        with contextlib.suppress(Failed):
            self.run("stamp")
        if own.unit not in self.systemd.running or not self.etcd.start_member():
            return None
        self.etcd.running.add(own.unit)
        return {
            "etcd.yaml": files.read_text(own.configuration),
            "ca.crt": files.read_text(own.pki / "ca.crt"),
            "program": files.link_target(own.current),
        }
