"""The manual's figures for the launcher in the state."""

import json
import re
from pathlib import Path

import pytest

from etcd_component.manual import topics
from etcd_component.ssh import launcher
from etcd_component.state import editing
from etcd_component.state.steps import runs_in_destroy
from tests.unit.helpers.state.transports import steps_of

STATE = Path(__file__).parents[1] / "released/0.7/state.json"


def test_the_sizes_are_those_of_a_real_state_with_todays_launcher():
    state, script = json.loads(STATE.read_text()), json.dumps(launcher.script())
    editing.rewrite_launchers(state["deployment"])
    whole = json.dumps(state)
    deletes = (each["inputs"].get("delete", "") for each in steps_of(state).values())
    steps = sum(map(runs_in_destroy, deletes))
    rest = len(whole.replace(script, ""))
    text = topics.find("measurements/the-script-in-the-state").text
    figures = [*map(float, re.findall(r"([\d.]+)\s(?:KiB|steps|MiB)", text))]
    measured = len(script) / 2**10, steps, (len(whole) - rest) / 2**20
    assert figures == pytest.approx(measured, rel=0.05, abs=0.1)
    assert rest < len(whole) / 2
    assert whole.count(script) == 2 * steps
