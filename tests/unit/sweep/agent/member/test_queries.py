"""The commands that only look at a member or its machine have no effect."""

import pytest

from etcd_component.agent.install import archive
from tests.unit.agent.fake_cluster import UNIT


@pytest.mark.parametrize(
    "line",
    [
        pytest.param("status", marks=pytest.mark.sweeps("etcd-node status")),
        pytest.param("facts --data {}", marks=pytest.mark.sweeps("etcd-node facts")),
        pytest.param("inspect", marks=pytest.mark.sweeps("etcd-node inspect")),
        pytest.param("contents", marks=pytest.mark.sweeps("etcd-node contents")),
        pytest.param("endpoint", marks=pytest.mark.sweeps("etcd-node endpoint")),
        pytest.param(
            "stored-scopes --data {}", marks=pytest.mark.sweeps("etcd-node stored-scopes")
        ),
        pytest.param(
            "preflight --name etcd-1 --address 10.0.0.1 --data {}",
            marks=pytest.mark.sweeps("etcd-node preflight"),
        ),
    ],
)
def test_a_query_changes_nothing(node, changes_nothing, line):
    changes_nothing(node, node.command(line.format(node.etcd.data), "{}"))


@pytest.mark.sweeps("etcd-node removal-check")
def test_the_check_before_a_removal_changes_nothing(node, changes_nothing):
    node.systemd.stop(UNIT)
    del node.etcd.members[1]
    changes_nothing(node, node.command("removal-check --owner ours"))


@pytest.mark.sweeps("etcd-node archive-check")
def test_the_trial_of_a_download_changes_nothing(node, changes_nothing, monkeypatch):
    monkeypatch.setattr(archive, "fetch_first_bytes", lambda *_: b"\x1f\x8b")
    changes_nothing(node, node.command("archive-check --version 3.7.3 --url https://127.0.0.1/a"))
