"""Requests to members without a login."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from etcd_component.agent.decide.peer_reports import UNREACHABLE
from etcd_component.agent.etcd.client import EtcdClient
from etcd_component.etcd_api.connection import Connection
from etcd_component.etcd_api.errors import ApiError, UnexpectedAnswer
from etcd_component.shared.members.divergence import DataHistory
from tests.unit.agent.fake_cluster import listed

if TYPE_CHECKING:
    from pathlib import Path


def test_members_are_unreachable_with_a_damaged_certificate(tmp_path: Path) -> None:
    """Some steps, such as `binary`, send requests before the step that repairs the certificate."""
    for name in ("ca.crt", "server.crt", "server.key"):
        (tmp_path / name).write_text("not PEM")
    client = EtcdClient(tmp_path)
    assert "raise etcd_repair on its host to restore it" in client.fault()
    with pytest.raises(ApiError, match="cannot be used"):
        client.members("https://127.0.0.1:1")
    assert client.members_or_none("https://127.0.0.1:1") is None
    assert client.versions_or_none("https://127.0.0.1:1") is None
    assert not client.is_ready("https://127.0.0.1:1")
    assert client.history("https://127.0.0.1:1") == DataHistory()
    assert client.metrics("https://127.0.0.1:1") == ""
    state = client.probe("https://127.0.0.1:1")
    assert (state.kind, "cannot be used" in state.reason) == (UNREACHABLE, True)


@pytest.mark.parametrize(
    ("answer", "expected"),
    [
        (
            {"header": {"revision": 9}, "hash": 7, "compact_revision": -1},
            DataHistory(None, 9, -1, 7),
        ),
        ({"header": {"revision": 9}}, DataHistory(None, 9, 0, 0)),
        ({"hash": 7}, DataHistory()),
        ([], DataHistory()),
    ],
)
def test_history_is_read_from_the_peer_port(tmp_path, monkeypatch, answer, expected):
    requests = []

    def get_json(_, *request):
        requests.append(request)
        return answer

    monkeypatch.setattr(EtcdClient, "tls", None)
    monkeypatch.setattr(Connection, "get_json", get_json)
    assert EtcdClient(tmp_path, 1.5).history("https://127.0.0.1:1", 4) == expected
    assert requests == [("/members/hashkv", 1.5, {"revision": 4})]


def test_a_member_list_without_a_cluster_id_is_an_error(etcd, monkeypatch):
    monkeypatch.setattr(Connection, "get_with_header", lambda *_: ([listed(2)], ""))
    with pytest.raises(UnexpectedAnswer, match="without a cluster ID"):
        EtcdClient(etcd.paths.pki).membership("https://10.0.0.2:2380")
