"""The operating system of the fake machine, for commands that install or delete something.

Every path of the agent is in the temporary directory, and no program runs. So a command whose guard
is missing does its harm there, where a test sees it.
"""

import grp
import importlib
import os
import pkgutil
import pwd
import socket
import sys
import zipfile
from functools import partial
from pathlib import Path
from types import SimpleNamespace
from unittest import mock

import pytest

from etcd_component import agent, shared
from etcd_component.agent.commands import NODE
from etcd_component.agent.member.installation import software
from etcd_component.agent.monitor import package
from etcd_component.agent.preflight import file_access, leftovers
from etcd_component.agent.runtime import frame
from etcd_component.agent.runtime.parsing import parse
from etcd_component.agent.system import host, locking, mounts, privileges, process, tcp
from etcd_component.agent.system.waits import Waits
from etcd_component.shared.io import files
from etcd_component.shared.io.output import refuse
from etcd_component.shared.machine import paths
from tests.unit.agent.fake_etcd import ROOT
from tests.unit.helpers.codes import refused_as

OUR_UNIT, THEIR_UNIT = "# Written by etcd-node\n", "[Service]\nExecStart=/usr/bin/theirs\n"
_GLOBALS = [
    (module, name, value)
    for top in (agent, shared)
    for found in pkgutil.walk_packages(top.__path__, f"{top.__name__}.")
    if not found.name.endswith("__main__")
    for module in [importlib.import_module(found.name)]
    for name, value in vars(module).items()
]
_PATHS = [each for each in _GLOBALS if isinstance(each[2], Path) and each[2].is_absolute()]
_RUNNERS = [(module, name) for module, name, value in _GLOBALS if value is process.run]


class System:
    """Debian on 10.0.0.1, which passes the preflight."""

    def __init__(self, machine):
        self.machine, self.root, self.paths = machine, machine.root, machine.paths
        self.write = machine.write
        self.data, self.home = self.root / "data", self.root / "home"
        self.agent = NODE
        self.free_mib, self.architecture = 9000, "amd64"
        self.users = {}
        self.ports = {}
        """The programs that listen, by port."""
        self.missing = {"dnf", "zypper", "age"}
        """The programs that are not installed."""
        self.busy_locks = set()
        """The locks that another run holds."""
        self._calls, self._answers = [], {}

    def run(self, line, stdin=ROOT):
        """Run a command line in its frame. Whatever it waits for is tried once."""
        argv = line.split()
        program = self.agent._replace(directory=paths.RUN)
        command = program.commands[argv[0]]
        options = parse(command.options, program.name, argv)
        waits = Waits(**dict.fromkeys(Waits._fields, 0))
        frame._execute(frame.Run(program, argv[0], command, options, waits, (), [stdin]))

    def refuses(self, line, message, stdin=ROOT):
        """Assert that a command is refused before it changes a file or a unit."""
        before = self.contents()
        with refused_as(message):
            self.run(line, stdin)
        # The message itself is kept in /run for the status.
        message_file = {self.paths.last_refusal: None}
        assert self.contents() | message_file == before | message_file

    def changes_nothing(self, line, stdin=ROOT):
        """Assert that a command succeeds, and changes no file and no unit."""
        before = self.contents()
        self.run(line, stdin)
        assert self.contents() == before

    def contents(self):
        found = (path for path in self.root.rglob("*") if path.is_symlink() or path.is_file())
        return {
            "systemctl": [*self.machine.systemctl_calls],
            **{path: files.link_target(path) or path.read_bytes() for path in found},
        }

    def install_etcd(self, directory, version):
        for name in software.PROGRAMS:
            self.install(self.root / directory / name, f"{name} Version: {version}\n")

    def install(self, path, output=""):
        """Create a program that prints this."""
        self.write(path, output)
        path.chmod(0o755)

    def add_user(self, name, comment="", uid=999):
        self.users[name] = pwd.struct_passwd((name, "x", uid, uid, comment, str(self.home), ""))

    def mount(self, point, kind="ext4", options="rw"):
        self.write(host.PROC / "self/mountinfo", f"2 1 8:2 / {point} {options} - {kind} vdb rw\n")

    def lose_disk(self, point):
        self.write(mounts.FSTAB, f"/dev/vdb {point} ext4 nofail\n")

    def answer(self, words, output="", status=0, error=""):
        """Set the result of the programs whose command line has these words."""
        self._answers[words] = process.Done(status, output, error)

    def has_run(self, words):
        return any({*words.split()} <= {*argv} for argv in self._calls)

    def _run_program(self, *argv, **_):
        self._calls.append(argv)
        for words, done in self._answers.items():
            if {*words.split()} <= {*argv}:
                return done
        if argv[0] == "useradd":
            self.add_user(argv[-1], comment=argv[-2])
        elif argv[0] == "userdel":
            del self.users[argv[-1]]
        return process.Done(0, files.read_text(self.root / "usr/bin" / argv[0]), "")

    def _hold(self, _directory, name, program, _seconds):
        if name in self.busy_locks:
            refuse(f"another {program} has been running here")


def _move_paths(root, monkeypatch):
    """Modules import paths by name, so each has its own copy of those that `machine` has moved."""
    moved = {path: now for owner, name, path in _PATHS if (now := getattr(owner, name)) != path}
    for owner, name, path in _PATHS:
        monkeypatch.setattr(owner, name, moved.get(path, root / path.relative_to("/")))
    programs = root / "usr/bin"
    monkeypatch.setattr(software, "_PLACES", str(programs))
    monkeypatch.setattr(package, "PROGRAMS", [programs / each.name for each in package.PROGRAMS])
    monkeypatch.setattr(leftovers, "_ROOTS", [paths.UNITS])
    monkeypatch.setattr(mounts, "UNIT_DIRECTORIES", [])
    monkeypatch.setattr(file_access, "_HIDDEN", {f"{root}/home": "ProtectHome=yes"})
    for directory in ("units", "proc", "home", "usr/bin", "usr/local/sbin", "run/systemd/system"):
        (root / directory).mkdir(parents=True, exist_ok=True)


@pytest.fixture
def system(machine, monkeypatch):
    """A machine without etcd, to which the agent was uploaded."""
    fake = System(machine)
    _move_paths(fake.root, monkeypatch)
    monkeypatch.chdir(fake.home)
    monkeypatch.setenv("SUDO_UID", str(os.getuid()))
    zipfile.ZipFile(fake.home / "agent", "w").close()
    login = SimpleNamespace(pw_name="admin", pw_dir=str(fake.home))
    for owner, name, value in (
        *((module, name, fake._run_program) for module, name in _RUNNERS),
        (process, "exists", lambda name: name not in fake.missing),
        (sys, "argv", [str(fake.home / "agent")]),
        (pwd, "getpwnam", fake.users.__getitem__),
        (pwd, "getpwuid", lambda _: login),
        (grp, "getgrnam", lambda name: SimpleNamespace(gr_gid=fake.users[name].pw_gid)),
        (privileges, "run_as", lambda _, action: action()),
        (locking, "hold", fake._hold),
        (locking, "release", lambda _: None),
        (frame, "signal", mock.Mock()),
        (frame, "gc", mock.Mock()),
        (host, "free_mib", lambda _: fake.free_mib),
        (host, "architecture", lambda: fake.architecture),
        (host, "own_addresses", lambda: ["10.0.0.1", "10.0.0.5"]),
        (host, "holder_of_port", lambda port, _: fake.ports.get(port)),
        (tcp, "source_for", lambda _: "10.0.0.1"),
        (socket, "getaddrinfo", partial(socket.getaddrinfo, flags=socket.AI_NUMERICHOST)),
        (tcp, "handshake", lambda *_: tcp.Handshake("refused", 1.0)),
        (os, "fsync", lambda _: None),
    ):
        monkeypatch.setattr(owner, name, value)
    return fake


@pytest.fixture
def joined(system, etcd, monkeypatch):
    """The same with the member etcd-1 of the fixture `etcd`, for the stack `ours`."""
    monkeypatch.setattr(host, "free_mib", lambda _: system.free_mib)
    system.install_etcd(system.paths.current / "bin", software.linked_version(system.paths))
    system.write(system.paths.unit_file, OUR_UNIT)
    return system
