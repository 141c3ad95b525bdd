"""The lifecycle stage of an instance, from its files and the answers of its peers."""

from __future__ import annotations

from types import SimpleNamespace

import pytest

from etcd_component.agent.etcd import peers
from etcd_component.shared.members.lifecycle import (
    JOINED,
    JOINING,
    LOST,
    NOT_JOINED,
    REMOVED,
    stage,
)


@pytest.mark.parametrize(
    ("has_membership", "holds_member", "has_joined", "expected"),
    [
        (False, False, False, NOT_JOINED),
        (False, True, False, NOT_JOINED),
        (True, False, False, JOINING),
        (True, True, False, JOINED),
        (True, False, True, LOST),
        (True, True, True, JOINED),
    ],
)
def test_stage_follows_from_membership_and_data(
    has_membership: bool, holds_member: bool, has_joined: bool, expected: str
) -> None:
    result = stage(has_membership=has_membership, holds_member=holds_member, has_joined=has_joined)
    assert result == expected


@pytest.mark.parametrize("current_stage", [NOT_JOINED, JOINING, JOINED, LOST])
@pytest.mark.parametrize("etcd", ["serves", "is active but does not serve", "is down"])
@pytest.mark.parametrize("is_unknown", [True, False])
def test_stage_is_removed_only_if_joined_not_serving_and_unknown_to_peers(
    monkeypatch: pytest.MonkeyPatch, current_stage: str, etcd: str, is_unknown: bool
) -> None:
    removed = current_stage == JOINED and etcd != "serves" and is_unknown
    expected = REMOVED if removed else current_stage
    monkeypatch.setattr(peers, "is_unknown_to_peers", lambda *_: is_unknown)
    state = SimpleNamespace(stage=lambda holds_member: current_stage)
    instance = SimpleNamespace(paths=None, holds_member=True, client_url="https://own:2379")
    unit = SimpleNamespace(is_active=etcd != "is down")
    served = {instance.client_url: "3.6.16"} if etcd == "serves" else {}
    client = SimpleNamespace(fault=lambda: "", versions_or_none=served.get)
    assert peers.stage_in_cluster(instance, state, client, unit) == expected
