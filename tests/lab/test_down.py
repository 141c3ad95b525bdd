"""`down` removes everything that a lab created, also after a crash."""

from __future__ import annotations

import signal
from collections.abc import Iterator

import pytest

from dev.lab import Lab, archive, node
from tests.lab.conftest import start_lab_command, traces

pytestmark = pytest.mark.slow


@pytest.fixture
def lab(one_run_at_a_time: None) -> Iterator[Lab]:
    lab = Lab.named("labcrash", "10.10.253")
    lab.down()
    assert traces(lab) == []
    yield lab
    lab.down()


def test_down_removes_everything_of_the_lab(lab: Lab) -> None:
    lab.up(1)
    lab.delay(10, 50)
    assert len(traces(lab)) > 10
    assert any(trace.startswith("wirefilter") for trace in traces(lab))
    lab.down()
    assert traces(lab) == []


def test_down_without_a_lab_is_no_error(lab: Lab) -> None:
    lab.down()


@pytest.mark.parametrize("moment", ["nodes: starting", "archive server"])
def test_down_cleans_up_after_a_killed_up(lab: Lab, moment: str) -> None:
    names = lab.naming
    killed = start_lab_command("--lab", names.name, "--subnet", names.subnet, "up", "2")
    assert killed.stdout is not None
    assert any(line.startswith(moment) for line in killed.stdout)
    killed.send_signal(signal.SIGKILL)
    killed.wait()
    killed.stdout.close()
    assert traces(lab) != []
    lab.down()
    assert traces(lab) == []


def test_up_continues_after_an_interrupted_up(lab: Lab) -> None:
    names = lab.naming
    stopped = start_lab_command("--lab", names.name, "--subnet", names.subnet, "up", "2")
    assert stopped.stdout is not None
    assert any(line.startswith("nodes: starting") for line in stopped.stdout)
    stopped.send_signal(signal.SIGINT)
    stopped.stdout.close()
    stopped.wait()
    assert all(each.running for each in lab.up(2))


def test_down_cleans_up_after_a_crashed_node_and_archive_server(lab: Lab) -> None:
    lab.up(1)
    supervisor = node.supervisor(lab.naming, 10)
    assert supervisor
    supervisor.kill()
    archive.stop(lab.naming)
    lab.down()
    assert traces(lab) == []
