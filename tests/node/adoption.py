"""Inspects and adopts the members that another tool has installed."""

from __future__ import annotations

import contextlib
import os
import subprocess
import sys
from pathlib import Path

from dev.clients.writer import Load, Writer
from dev.lab import Lab
from dev.nodes import foreign
from etcd_component.inventory import load
from etcd_component.state import last_update
from tests.node.members import Members
from tests.unit.helpers.state.exported import stack_of

ROOT = Path(__file__).parents[2]
NEW = last_update.parse({"version": 3, "deployment": {}})


def described(former: foreign.Foreign, name: str = "etcd") -> Members:
    """The inventory for a former cluster."""
    known = {"authority": former.authority, "data_dir": former.data_dir}
    return Members(former.lab, former.size, name, waits={"start": 30, "gate": 30}, **known)


def prepare(members: Members, former: foreign.Foreign, seq: int) -> None:
    """Everything before the switch. There is neither a URL nor a checksum of etcd."""
    members.send_program(seq)
    members.claim(seq, "--adopt", former.cluster_id, "--version", former.version)
    members.put_binary(seq, "--method", "archive")
    members.put_certificate(seq)
    members.put_config(seq)
    members.run(seq, "guard")


def switch(members: Members, former: foreign.Foreign, seq: int, *options: str, check=True):
    return members.join(seq, "--adopt", former.cluster_id, *options, check=check)


@contextlib.contextmanager
def losing_no_write(former: foreign.Foreign):
    with Writer(former.client(), Load(writers=6, readers=2, pause=0.2)) as writer:
        yield
    assert writer.lost() == []


def inspect(lab: Lab, directory: Path, *words: str) -> subprocess.CompletedProcess[str]:
    environ = {**os.environ, "ETCD_SITE": str(lab.site_file), "PYTHONPATH": str(ROOT)}
    argv = [sys.executable, "-m", "etcd_component", "inspect", *words]
    done = subprocess.run(
        argv, env=environ, cwd=directory, capture_output=True, text=True, check=False
    )
    print(done.stdout, done.stderr)
    assert foreign.PASSWORD not in done.stdout + done.stderr
    return done


def planned(lab: Lab, inventory: dict):
    return load(
        {"inventory": inventory}.get, {"ETCD_SITE": str(lab.site_file)}, previous=stack_of(NEW)
    )
