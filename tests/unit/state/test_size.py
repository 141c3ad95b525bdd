"""The size of a state with OpenSSH. Pulumi writes the whole state before and after each step."""

import json
from pathlib import Path

from etcd_component.state import editing
from tests.unit.helpers.program.recording import cluster
from tests.unit.helpers.state.transports import updated, with_openssh

RELEASED = Path(__file__).parents[2] / "released/0.8/state.json"


def kibibytes(state):
    return len(json.dumps(state, indent=4)) / 2**10


def test_the_program_registers_a_small_state_for_three_members():
    assert kibibytes(updated(with_openssh(cluster(3)))) < 680


def test_relogin_shrinks_a_real_state_with_backups_defragmentation_and_a_client():
    state = json.loads(RELEASED.read_text())
    editing.rewrite_launchers(state["deployment"])
    assert kibibytes(state) < 1200
