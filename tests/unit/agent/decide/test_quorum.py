"""The quorum, and how many other voters must be healthy for each change."""

from __future__ import annotations

import pytest

from etcd_component.etcd_api import quorum


@pytest.mark.parametrize(
    ("voters", "expected"), [(1, 1), (2, 2), (3, 2), (4, 3), (5, 3), (6, 4), (7, 4), (9, 5)]
)
def test_quorum_is_more_than_half_of_voters(voters: int, expected: int) -> None:
    assert quorum.quorum(voters) == expected


@pytest.mark.parametrize("voters", [0, -1])
def test_quorum_without_voters_is_an_error(voters: int) -> None:
    with pytest.raises(ValueError, match="without voters"):
        quorum.quorum(voters)


@pytest.mark.parametrize(
    ("voters", "remove", "leave"),
    [
        # How many other voters must be healthy; None if the change is never allowed.
        (1, None, None),
        (2, None, 1),
        (3, 2, 2),
        (4, 3, 2),
        (5, 3, 3),
        (6, 4, 3),
        (7, 4, 4),
        (9, 5, 5),
    ],
)
def test_required_healthy_voters_to_remove_and_leave(
    voters: int, remove: int | None, leave: int | None
) -> None:
    for healthy in range(voters):
        assert quorum.may_remove(voters, healthy) == (remove is not None and healthy >= remove)
        assert quorum.may_leave(voters, healthy) == (leave is not None and healthy >= leave)
