"""A learner hides its client URL from Patroni, on each minor version of etcd."""

from __future__ import annotations

import pytest

from dev.lab.releases import VERSIONS
from dev.waiting import eventually
from tests.node.conftest import Cluster
from tests.node.members import VERSION, Members, killed_at, program

pytestmark = pytest.mark.feature("members")

REJECT_PROMOTION = """\
from etcd_component.agent.etcd import membership
from etcd_component.etcd_api.errors import EtcdError
_change = membership.change
def _reject(session, instance, seconds, method, *more, **named):
    if method == "promote":
        raise EtcdError("rejected")
    _change(session, instance, seconds, method, *more, **named)
membership.change = _reject
"""
VERSIONS_IN_CI = [
    pytest.param(each, marks=() if each == VERSION else pytest.mark.slow) for each in VERSIONS
]


def listed(members: Members, seq: int) -> tuple[str, str]:
    """The role of a member, and the scheme of the client URL that Patroni gets for it."""
    answer = members.call(1, "cluster/member/list", {}, members.token(1))
    (entry,) = (each for each in answer["members"] if each.get("name") == f"etcd-{seq}")
    (url,) = entry["clientURLs"]
    scheme, address = url.split("://")
    assert address == members.instance(seq).endpoint
    return "learner" if entry.get("isLearner") else "voter", scheme


def inject(members: Members, seq: int, code: str) -> None:
    members.send_program(seq, program(code) if code else None)


def await_hidden(members: Members, seq: int) -> None:
    eventually(
        "the learner runs hidden",
        lambda: members.is_active(seq) and listed(members, seq) == ("learner", "unixs"),
    )


@pytest.mark.parametrize("version", VERSIONS_IN_CI)
def test_a_join_that_fails_leaves_a_hidden_learner(cluster: Cluster, version: str) -> None:
    four = cluster(4, version=version).bootstrap([1, 2, 3], access=True)
    four.put(1, "/kept", "yes")
    voters = [four.pid(seq) for seq in (1, 2, 3)]

    inject(four, 4, REJECT_PROMOTION)
    assert "its promotion failed" in four.join(4, check=False).stderr
    await_hidden(four, 4)
    assert "learner" in four.by_hand(4, "status").stdout

    # The machine loses power between the restart and the promotion.
    inject(four, 4, killed_at("learner._request_promotion"))
    assert four.join(4, check=False).returncode
    assert listed(four, 4) == ("learner", "https")
    four.lab.kill(four.node(4))
    four.lab.start(four.node(4))
    await_hidden(four, 4)

    inject(four, 4, "")
    assert "runs, voter" in four.join(4).stdout
    assert listed(four, 4) == ("voter", "https")
    assert four.get(4, "/kept") == "yes"
    assert "no restart" in four.rollout(4).stdout
    assert [four.pid(seq) for seq in (1, 2, 3)] == voters


@pytest.mark.slow
@pytest.mark.parametrize("version", VERSIONS)
def test_a_rejoin_is_hidden_until_its_promotion(cluster: Cluster, version: str) -> None:
    three = cluster(3, version=version).bootstrap(access=True)
    three.put(1, "/kept", "yes")
    three.wipe(3)

    inject(three, 3, killed_at("learner.promote"))
    assert three.join(3, "--rejoin", "1", check=False).returncode
    await_hidden(three, 3)

    inject(three, 3, "")
    three.join(3, "--rejoin", "1")
    assert listed(three, 3) == ("voter", "https")
    assert three.get(3, "/kept") == "yes"
    assert "no restart" in three.rollout(3).stdout
