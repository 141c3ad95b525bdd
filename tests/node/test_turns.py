"""Restarts and defragmentations that begin together take one member away at a time."""

import contextlib
import itertools
import re
import signal

import pytest

from dev.waiting import eventually
from tests.node.defragmentation import JOURNAL, absences_in, alarm, on_request
from tests.node.members import change, credentials, in_parallel, program

HOLD = """\
import os, time
from etcd_component.agent.lifecycle import peer_port
def _hold(*_):
    with open("/run/looked", "w") as file:
        file.write(str(os.getpid()))
    while os.path.exists("/run/looked"):
        time.sleep(0.1)
peer_port.announce = _hold
"""


@contextlib.contextmanager
def between_look_and_restart(members, seq):
    """A rollout that has found the others healthy, and goes on at the end of the block."""
    change(members)
    members.send_program(seq, program(HOLD))
    rollout = members.begin_rollout(seq)
    try:
        eventually("it has looked", lambda: members.shell(seq, "cat /run/looked", check=False))
        yield rollout
    finally:
        members.shell(seq, "rm -f /run/looked")
        rollout.wait()
        members.send_program(seq)


def absences(members):
    return absences_in(members.shell(seq, JOURNAL) for seq in members.seqs)


def test_nothing_stops_between_the_look_of_a_rollout_and_its_end(three):
    three.make_leader(1)
    before = len(absences(three))
    with between_look_and_restart(three, 1) as rollout:
        three.waits = {"busy": 0}
        assert "etcd-1 still holds the restart lock" in three.leave(3, check=False).stderr
        three.waits = {}
        others = [three.begin(2, "defrag", stdin=credentials()), three.begin_rollout(3)]
        for other in others:
            assert any("etcd-1 holds the restart lock" in line for line in other.stdout)
    for each in (rollout, *others):
        printed = each.communicate()[0]
        assert each.returncode == 0, printed
        assert "warning" not in printed

    def begin_together(seq):
        return on_request(three, seq) + three.rollout(seq).stdout

    change(three)
    printed = in_parallel(begin_together, three.seqs)
    spans = absences(three)[before:]
    assert len(spans) == 9, printed
    assert all(first[1] < second[0] for first, second in itertools.pairwise(spans)), spans


@pytest.mark.slow
def test_under_nospace_a_frozen_holder_loses_its_turn_and_does_not_act(three):
    """To the other nodes, it looks like a holder that was killed or cut off."""
    three.make_leader(3)
    pid = three.pid(1)
    with between_look_and_restart(three, 1) as rollout:
        agent = three.shell(1, "cat /run/looked")
        three.shell(1, f"kill -STOP {agent}")
        try:
            cure = three.begin(2, "defrag", stdin=credentials())
            assert any("etcd-1 holds the restart lock" in line for line in cure.stdout)
            alarm(three, "ACTIVATE", memberID="7", alarm="NOSPACE")
            printed = cure.stdout.read()
        finally:
            three.shell(1, f"kill -CONT {agent}")
            # The program that has entered the node stops together with its child.
            rollout.send_signal(signal.SIGCONT)
    assert cure.wait() == 0, printed
    assert re.search(r"reclaimed.*NOSPACE is disarmed", printed, re.DOTALL), printed
    assert "warning" not in printed
    assert "etcd-1 keeps running" in rollout.stdout.read()
    assert three.pid(1) == pid
    assert "waiting" not in three.rollout(1).stdout
