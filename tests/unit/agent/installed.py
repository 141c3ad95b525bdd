"""A member that is installed on the fake machine, with its settings and certificates."""

from __future__ import annotations

import dataclasses
from collections.abc import Callable

import pytest

from etcd_component.agent import commands
from etcd_component.agent.decide.node_state import JOINED
from etcd_component.agent.member.process import start
from etcd_component.agent.pki import tls
from etcd_component.agent.runtime import frame
from etcd_component.agent.runtime.options import NodeOptions, TlsOptions
from etcd_component.agent.system.waits import Waits
from tests.unit.agent.fake_cluster import PID
from tests.unit.agent.fake_machine import Machine

HAS_JOINED = f"{JOINED}. ...\ninitial-cluster-state: existing\n"


@pytest.fixture
def member(machine: Machine, system) -> Machine:
    """A machine with a member that runs."""
    machine.configure("membership\n")
    machine.have_data()
    machine.write(machine.paths.unit_file, "# Written by etcd-node\n")
    machine.unit = dataclasses.replace(machine.unit, active="active", main_pid=PID)
    return machine


def settings_with(machine: Machine, **changes: str) -> str:
    text = machine.paths.settings.read_text()
    for name, value in changes.items():
        key = name.replace("_", "-")
        text = "".join(
            f"{key}: {value}\n" if line.startswith(f"{key}:") else f"{line}\n"
            for line in text.splitlines()
        )
    return text


def stamp(machine: Machine) -> None:
    command = commands.COMMANDS["stamp"]
    start.stamp(frame.Run(commands.NODE, "stamp", command, NodeOptions(), Waits()))


def as_input(parts: dict[str, str]) -> str:
    return "".join(f"--- {name.replace('_', '.')}\n{part}" for name, part in parts.items())


@pytest.fixture
def install_tls(machine: Machine, monkeypatch: pytest.MonkeyPatch) -> Callable[..., None]:
    """Run the command `tls` with these files on a machine without a member."""
    monkeypatch.setattr(tls, "make_user", lambda: None)

    def run(*revoked: str, **parts: str) -> None:
        text = as_input(parts)
        command = commands.COMMANDS["tls"]
        options = TlsOptions(revoked=revoked)
        tls.run(frame.Run(commands.NODE, "tls", command, options, Waits(), (), [text]))

    return run
