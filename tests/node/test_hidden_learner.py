"""A learner hides its client URL from Patroni, on each minor version of etcd that needs it."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path
from unittest import mock

import pytest

from dev import released
from dev.lab.releases import LEARNER_PREFIXES, VERSIONS
from dev.waiting import eventually
from etcd_component.remote_agent import agent_file
from tests.node.conftest import Cluster
from tests.node.members import VERSION, Members, killed_at, program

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
VISIBLE = "https://"
HIDING = [each for each in VERSIONS if LEARNER_PREFIXES[each] != VISIBLE]
VERSIONS_IN_CI = [
    pytest.param(each, marks=() if each == VERSION else pytest.mark.slow) for each in HIDING
]


def listed(members: Members, seq: int) -> tuple[str, str]:
    """The role of a member, and what precedes the address in the client URL that Patroni gets."""
    answer = members.call(1, "cluster/member/list", {}, members.token(1))
    (entry,) = (each for each in answer["members"] if each.get("name") == f"etcd-{seq}")
    (url,) = entry["clientURLs"]
    address = members.instance(seq).endpoint
    assert url.endswith(address)
    return "learner" if entry.get("isLearner") else "voter", url.removesuffix(address)


def inject(members: Members, seq: int, code: str) -> None:
    members.send_program(seq, program(code) if code else None)


def await_hidden(members: Members, seq: int, prefix: str = "") -> None:
    expected = "learner", prefix or LEARNER_PREFIXES[members.version]
    eventually(
        "the learner runs hidden",
        lambda: members.is_active(seq) and listed(members, seq) == expected,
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
    assert listed(four, 4) == ("learner", VISIBLE)
    four.lab.kill(four.node(4))
    four.lab.start(four.node(4))
    await_hidden(four, 4)

    inject(four, 4, "")
    assert "runs, voter" in four.join(4).stdout
    assert listed(four, 4) == ("voter", VISIBLE)
    assert four.get(4, "/kept") == "yes"
    assert "no restart" in four.rollout(4).stdout
    assert [four.pid(seq) for seq in (1, 2, 3)] == voters


@pytest.mark.slow
@pytest.mark.parametrize("version", HIDING)
def test_a_rejoin_is_hidden_until_its_promotion(cluster: Cluster, version: str) -> None:
    three = cluster(3, version=version).bootstrap(access=True)
    three.put(1, "/kept", "yes")
    three.wipe(3)

    inject(three, 3, killed_at("learner.promote"))
    assert three.join(3, "--rejoin", "1", check=False).returncode
    await_hidden(three, 3)

    inject(three, 3, "")
    three.join(3, "--rejoin", "1")
    assert listed(three, 3) == ("voter", VISIBLE)
    assert three.get(3, "/kept") == "yes"
    assert "no restart" in three.rollout(3).stdout


@pytest.mark.slow
def test_a_learner_of_3_5_joins_with_its_real_url(cluster: Cluster) -> None:
    two = cluster(2, version="3.5.35").bootstrap([1], access=True)
    inject(two, 2, REJECT_PROMOTION)
    assert "its promotion failed" in two.join(2, check=False).stderr
    assert listed(two, 2) == ("learner", VISIBLE)
    learner = two.pid(2)

    inject(two, 2, "")
    assert "runs, voter" in two.join(2).stdout
    assert "no restart" in two.rollout(2).stdout
    assert two.pid(2) == learner


def program_of_release_0_10(directory: Path, code: str) -> bytes:
    released.unpack("0.10", directory)
    script = (
        "import sys; from etcd_component.remote_agent import agent_file;"
        " sys.stdout.buffer.write(agent_file.agent())"
    )
    packed = subprocess.check_output([sys.executable, "-c", script], cwd=directory)
    with mock.patch.object(agent_file, "agent", return_value=packed):
        return program(f"{code}# release 0.10")


@pytest.mark.slow
@pytest.mark.parametrize("version", VERSIONS)
def test_a_join_that_release_0_10_left_half_done_is_finished(
    cluster: Cluster, tmp_path: Path, version: str
) -> None:
    two = cluster(2, version=version).bootstrap([1], access=True)
    two.put(1, "/kept", "yes")
    two.send_program(2, program_of_release_0_10(tmp_path, REJECT_PROMOTION))
    assert "its promotion failed" in two.join(2, check=False).stderr
    await_hidden(two, 2, "unixs://")
    voter = two.pid(1)

    inject(two, 2, "")
    assert "runs, voter" in two.join(2).stdout
    assert listed(two, 2) == ("voter", VISIBLE)
    assert two.get(2, "/kept") == "yes"
    assert "no restart" in two.rollout(2).stdout
    assert two.pid(1) == voter
