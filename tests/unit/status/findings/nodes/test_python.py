"""The status names a node's lost Python, with a Fix that brings its agent back."""

from dataclasses import replace

import pytest

from etcd_component.advice.remedy import UP
from etcd_component.remote_agent import agent_file
from etcd_component.shared.machine.python import INSTALL_PYTHON
from etcd_component.ssh.diagnosis.command_failures import failure_reason
from etcd_component.status.analysis import analyze
from etcd_component.status.triage.fix import steps_of
from tests.unit.status.observations import plain_certificates, three, with_facts
from tests.unit.status.reports import REPAIR, edits, finding_of

__all__ = ["plain_certificates"]

PYTHON = "/usr/bin/python3.12"


def test_update_replaces_the_agent_of_an_earlier_release(monkeypatch):
    seen = with_facts(three(), 2, lost_python=PYTHON, runs_the_fence=False)
    monkeypatch.setattr(agent_file, "sha256", lambda: "newer")
    assert PYTHON in finding_of(seen, "python-lost").message
    assert steps_of(analyze(seen)) == (UP,)


def test_repair_replaces_an_agent_that_is_older_than_the_state():
    assert edits(with_facts(three(), 2, lost_python=PYTHON)) == REPAIR


def test_member_that_leaves_needs_its_python_back():
    seen = with_facts(three(), 2, lost_python=PYTHON)
    first, second, third = seen.cluster.members
    members = first, replace(second, is_changing=True), third
    (step,) = steps_of(analyze(replace(seen, cluster=replace(seen.cluster, members=members))))
    assert f"install {PYTHON} again" in str(step)


@pytest.mark.parametrize(
    ("status", "error"),
    [
        (127, "sh: 1: exec: python3: not found"),
        (1, f"etcd-node: this machine has Python 3.6, and 3.9 is needed; {INSTALL_PYTHON}"),
    ],
)
def test_node_without_any_python_needs_one_installed(status, error):
    seen = three()
    login = seen.cluster.members[1].login
    seen = replace(seen, facts={**seen.facts, "etcd-2": failure_reason(login, status, error)})
    (step,) = steps_of(analyze(seen))
    assert f"on {login.host}, {INSTALL_PYTHON}" in str(step)
    assert "SSH" not in str(step)
