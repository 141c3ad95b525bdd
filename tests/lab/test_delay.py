"""Slow links between nodes, and between this machine and their SSH ports."""

from __future__ import annotations

import subprocess
import sys

import pytest

from dev.lab import Lab, LabError
from tests.lab.conftest import Ssh, start_lab_command, traces

pytestmark = pytest.mark.slow

DELAY = 200
SSH, CLOSED = 22, 2380

_SHORTEST = """
import socket, sys, timeit
target = (sys.argv[1], int(sys.argv[2]))
print(1000 * min(timeit.repeat(lambda: socket.socket().connect_ex(target), number=1, repeat=3)))
"""


def is_delayed(lab: Lab, source: int | None, target: int, port: int) -> bool:
    """Whether every connection from a node, or from this machine, takes about the delay or more."""
    python = lab.exec_command(source, ["python3"]) if source else [sys.executable]
    command = [*python, "-c", _SHORTEST, lab.naming.address(target), str(port)]
    return float(subprocess.check_output(command, timeout=30)) > 0.9 * DELAY


def test_delayed_node_is_far_from_other_nodes_only_until_it_is_healed(lab: Lab) -> None:
    before = set(traces(lab))
    try:
        lab.delay(10, 1)
        start_lab_command("--lab", lab.naming.name, "delay", "10", str(DELAY)).communicate()
        assert [node.delay_ms for node in lab.nodes()] == [DELAY, 0]
        assert is_delayed(lab, 10, 11, CLOSED)
        assert is_delayed(lab, 11, 10, CLOSED)
        assert not is_delayed(lab, None, 10, CLOSED)
    finally:
        lab.heal(10)
    assert not is_delayed(lab, 10, 11, CLOSED)
    assert set(traces(lab)) <= before


def test_delay_of_ssh_spares_other_ports_and_the_links_between_nodes(lab: Lab, ssh: Ssh) -> None:
    with lab.delayed_ssh(DELAY):
        assert ssh("root", lab.address(0), "hostname").stdout == "node10\n"
        assert is_delayed(lab, None, 10, SSH)
        assert not is_delayed(lab, None, 10, CLOSED)
        assert not is_delayed(lab, 11, 10, SSH)
    assert not is_delayed(lab, None, 10, SSH)


def test_negative_delay_is_refused(lab: Lab) -> None:
    with pytest.raises(LabError, match="0 or more milliseconds, not -1"):
        lab.delay(10, -1)
