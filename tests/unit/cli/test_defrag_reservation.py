"""The reservations of a sweep, with local processes in the place of `ssh`."""

import contextlib
import signal
import subprocess
from types import SimpleNamespace

import pytest

from etcd_component.agent.decide.defrag import RESERVATION, Reservation
from etcd_component.cli import defrag_reservation
from etcd_component.cli.defrag_reservation import Reservations
from etcd_component.ssh.errors import InspectionError
from etcd_component.status import nodes

FREE = """echo Welcome; echo '{"reserved": %d}'; read line"""


@pytest.fixture
def started(monkeypatch):
    """The processes. One that was released has the exit status 0."""
    processes = []

    def start(_node, script):
        pipes = dict.fromkeys(("stdin", "stdout", "stderr"), subprocess.PIPE)
        process = subprocess.Popen(["sh", "-c", script], start_new_session=True, **pipes)
        processes.append(process)
        return process

    monkeypatch.setattr(defrag_reservation.client, "prepared", contextlib.nullcontext)
    monkeypatch.setattr(defrag_reservation.client, "start_command", start)
    monkeypatch.setattr(defrag_reservation.command_line, "loaded", lambda text, **_: (text, b""))
    return processes


def reserve(*scripts):
    reservations, login = Reservations(), SimpleNamespace(sudo=False)
    reservations.take({number: (login, script) for number, script in enumerate(scripts, 1)})
    return reservations


def test_each_node_learns_the_end_by_its_own_clock(started):
    reservations = reserve(FREE % 100, FREE % 5000)
    for member, clock in ((1, 100), (2, 5000)):
        with reservations.step(member) as options:
            assert options[:-1] == ["--reserved", "1", "--reserved", "2", "--reserved-until"]
            assert clock < int(options[-1]) < clock + RESERVATION
    with pytest.raises(nodes.AgentError), reservations.step(1):
        raise nodes.AgentError("its disk is full")
    reservations.close()
    assert [process.returncode for process in started] == [0, 0]


@pytest.mark.parametrize("script", ["exit 1", "sleep 600"])
def test_a_busy_or_silent_node_ends_all_reservations(started, monkeypatch, script):
    monkeypatch.setattr(nodes, "SECONDS", 1)
    with reserve(FREE % 100, script).step(1) as options:
        assert options == []
    assert None not in [process.returncode for process in started]


@pytest.mark.parametrize("fault", [InspectionError("connection reset"), KeyboardInterrupt()])
def test_a_step_that_may_still_run_keeps_the_reservations_to_itself(started, fault):
    reservations = reserve(FREE % 100, FREE % 100)
    with pytest.raises(type(fault)), reservations.step(1):
        raise fault
    with reservations.step(2) as options:
        assert options == []
    reservations.close()
    assert [process.returncode for process in started] == [-signal.SIGKILL] * 2


@pytest.mark.parametrize(
    ("ids", "now", "covers"),
    [
        pytest.param([1, 2, 3], 990, True, id="in time"),
        pytest.param([1, 2, 3], 999, False, id="too late to show in the metrics"),
        pytest.param([1, 2, 3], 5, False, id="after a boot"),
        pytest.param([1, 2, 3, 4], 990, False, id="a member has joined"),
    ],
)
def test_when_a_member_may_skip_its_turn(ids, now, covers):
    assert Reservation(1000, frozenset({1, 2, 3})).covers(ids, now) is covers
