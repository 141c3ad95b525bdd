"""A node hangs: its kernel accepts SSH connections, but sshd does not answer."""

from __future__ import annotations

import time

import pytest

from dev.driver.stack import Stack
from dev.lab import Lab
from dev.nodes.inspection import FIRST

pytestmark = pytest.mark.slow


@pytest.fixture
def hanging(three: Stack, lab: Lab) -> str:
    """The address of the second node, whose sshd is stopped by SIGSTOP."""
    lab.exec(FIRST + 1, "systemctl", "kill", "ssh.service", "--signal=STOP")
    return lab.address(1)


def test_up_is_rejected_while_the_sshd_of_a_node_hangs(
    three: Stack, lab: Lab, hanging: str
) -> None:
    expected = (
        f"etcd-2 at {hanging}:22 accepts connections but shows no SSH banner within 8 seconds"
    )
    preview = three.preview()
    assert expected in preview.text
    assert "An update is refused" in preview.text

    start = time.monotonic()
    failed = three.up(check=False, seconds=60)
    assert time.monotonic() - start < 40
    assert failed.status != 0
    assert expected in failed.text
    assert failed.changed == {}
    for noise in ("Traceback", "unhandled error", "non-zero exit code"):
        assert noise not in failed.text

    lab.exec(FIRST + 1, "systemctl", "kill", "ssh.service", "--signal=CONT")
    assert three.up().changed == {}
