"""The lifecycle stage of an instance, from its files and the answers of its peers."""

from __future__ import annotations

from types import SimpleNamespace

import pytest

from etcd_component.agent.etcd import peers
from etcd_component.etcd_api.errors import AnswerTimeout, ConnectionLost, ConnectionRefused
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
@pytest.mark.parametrize(
    ("is_active", "error", "is_down"),
    [
        (True, None, False),
        (True, AnswerTimeout, False),
        (True, ConnectionLost, True),
        (True, ConnectionRefused, True),
        (False, ConnectionRefused, True),
    ],
)
@pytest.mark.parametrize("is_unknown", [True, False])
def test_stage_is_removed_only_if_joined_down_and_unknown_to_peers(
    monkeypatch, current_stage, is_active, error, is_down, is_unknown
):
    """The unit of a removed etcd is active for a moment at each start."""

    def versions(_):
        if error:
            raise error

    removed = current_stage == JOINED and is_down and is_unknown
    expected = REMOVED if removed else current_stage
    monkeypatch.setattr(peers, "is_unknown_to_peers", lambda *_: is_unknown)
    state = SimpleNamespace(stage=lambda holds_member: current_stage)
    instance = SimpleNamespace(paths=None, holds_member=True, client_url="https://own:2379")
    unit = SimpleNamespace(is_active=is_active)
    client = SimpleNamespace(fault=lambda: "", versions=versions)
    assert peers.stage_in_cluster(instance, state, client, unit) == expected
