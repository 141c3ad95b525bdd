"""Whether a cluster may depend on an instance that has started but not joined."""

from __future__ import annotations

import pytest

from etcd_component.agent.decide.joining import describe_possible_membership
from etcd_component.shared.members.peer import Peer
from tests.unit.helpers.codes import Code

FIRST, SECOND, THIRD = (Peer(f"etcd-{seq}", f"https://10.0.0.{seq}:2380") for seq in (1, 2, 3))


@pytest.mark.parametrize(
    ("unreachable", "voters", "runs"),
    [
        ((), 1, False),
        ((), 1, True),
        ((), 3, False),
        ((THIRD,), 3, True),
        ((SECOND, THIRD), 4, True),
        ((THIRD,), 4, False),
        ((THIRD,), 5, False),
    ],
)
def test_instance_is_no_member_if_unreachable_founders_are_no_quorum(
    unreachable: tuple[Peer, ...], voters: int, runs: bool
) -> None:
    assert describe_possible_membership((), unreachable, voters, runs=runs) == ""


@pytest.mark.parametrize(
    ("formed", "unreachable", "voters", "runs", "reason"),
    [
        (
            (SECOND,),
            (),
            3,
            True,
            Code("former-founder-formed", name="etcd-2", url=SECOND.url).saying(
                "etcd-2 at https://10.0.0.2:2380 is in a formed cluster"
            ),
        ),
        ((SECOND,), (THIRD,), 3, True, Code("former-founder-formed", name="etcd-2")),
        (
            (),
            (SECOND, THIRD),
            3,
            True,
            Code("former-founders-unreachable").saying(
                "do not answer: etcd-2 at https://10.0.0.2:2380, etcd-3 at"
            ),
        ),
        # The instance does not run, so it and the unreachable founder may be a quorum.
        (
            (),
            (THIRD,),
            3,
            False,
            Code("former-founders-unreachable", addresses=f"etcd-3 at {THIRD.url}"),
        ),
        ((), (SECOND, THIRD), 4, False, Code("former-founders-unreachable")),
        ((), (SECOND, THIRD), 5, False, Code("former-founders-unreachable")),
        ((), (), 0, True, Code("former-founders-unknown").saying("it started with are unknown")),
    ],
)
def test_instance_may_be_a_member_if_others_may_have_formed_a_cluster(
    formed: tuple[Peer, ...], unreachable: tuple[Peer, ...], voters: int, runs: bool, reason: Code
) -> None:
    assert describe_possible_membership(formed, unreachable, voters, runs=runs) == reason
