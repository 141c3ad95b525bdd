"""NOSPACE on top of an operation that is half done, and quotas that are too low for the data."""

from __future__ import annotations

import pytest

from dev.lab import Lab
from dev.nodes import foreign
from tests.node import adoption
from tests.node.conftest import Cluster
from tests.node.defragmentation import MIB, QUOTA, alarm, by_rule, fill, install_rule, on_request
from tests.node.members import PASSWORD, Members, in_parallel

pytestmark = pytest.mark.slow


def set_quota(members: Members, mib: int, seqs: tuple[int, ...]) -> None:
    """Run the steps of an update that precede its rollouts."""
    members.options = {"quota-backend-bytes": mib * MIB}
    in_parallel(lambda seq: (members.put_binary(seq), members.put_config(seq)), seqs)


def roll_out(members: Members, *seqs: int) -> str:
    return "".join(members.rollout(seq).stdout for seq in seqs)


def takes_writes(members: Members) -> bool:
    return "header" in members.put(1, "/again", "yes") and not alarm(members, "GET")


def test_a_higher_quota_ends_nospace_in_half_an_upgrade_and_half_a_downgrade(
    cluster: Cluster,
) -> None:
    three = cluster(3, options=QUOTA).bootstrap(access=True)
    for version, mib in (("3.7.5", 24), ("3.6.16", 64)):
        three.install_version(version)
        roll_out(three, 1)
        fill(three, f"/{version}/{{}}")
        assert (
            "NOSPACE is raised: run `etcd-cluster defrag`" in three.rollout(2, check=False).stderr
        )

        set_quota(three, mib, (1, 2, 3))
        printed = roll_out(three, 1, 2, 3)
        assert f"all members run {version}" in printed
        assert takes_writes(three), printed

    refuse_a_quota_below_the_data(three)


def refuse_a_quota_below_the_data(three: Members) -> None:
    """For a member that runs, one that is down, and one that has lost its data."""
    pids, three.options = three.pids(), QUOTA
    three.stop(3)
    for seq in (1, 3):
        assert "Set etcd_quota: 3" in three.put_config(seq, check=False).stderr
    three.wipe(3)
    three.put_config(3)
    assert "Set etcd_quota: 3" in three.join(3, "--rejoin", "1", check=False).stderr
    assert len(three.roles()) == 3

    set_quota(three, 64, (1, 2, 3))
    three.join(3, "--rejoin", "1")
    roll_out(three, 1, 2, 3)
    assert three.pids()[:2] == pids[:2]
    assert takes_writes(three)


def test_timers_cure_five_voters_while_one_that_has_raised_the_alarm_is_away(
    cluster: Cluster,
) -> None:
    five = cluster(5, options=QUOTA).bootstrap(access=True)
    ids = {seq: five.member_id(seq) for seq in five.seqs}
    # Turns use the clock of the lowest ID. The first member must answer the requests of the test.
    away = min(five.seqs[1:], key=lambda seq: int(ids[seq]))
    present = [seq for seq in five.seqs if seq != away]
    in_parallel(lambda seq: install_rule(five, seq, compact=True), present)
    fill(five, "/pg/main/status")
    alarm(five, "ACTIVATE", memberID=ids[away], alarm="NOSPACE")
    five.make_leader(1)
    # Requests to it time out, as with a machine that is off; a turn has no time for that.
    five.lab.cut(five.node(away))

    printed = in_parallel(lambda seq: by_rule(five, seq), present)
    assert all("MiB reclaimed" in text for text in printed), printed
    assert f"etcd-{away} is down, and raises NOSPACE again" in "".join(printed)
    assert takes_writes(five), printed


def test_half_an_adoption_is_defragmented_and_finishes_with_a_higher_quota(nodes: Lab) -> None:
    former = foreign.pigsty(nodes, password=PASSWORD)
    three = adoption.described(former)
    three.options = QUOTA
    in_parallel(lambda seq: adoption.prepare(three, former, seq), three.seqs)
    adoption.switch(three, former, 1)

    fill(three, "/pg/main/status")
    assert (
        "`etcd-cluster defrag --compact`" in adoption.switch(three, former, 2, check=False).stderr
    )
    revision = three.status(1)["header"]["revision"]
    # The second one still runs under its former unit.
    printed = in_parallel(
        lambda seq: on_request(three, seq, "defrag", "--compact-to", revision), (1, 2)
    )
    assert all("MiB reclaimed" in text for text in printed), printed
    assert takes_writes(three)

    fill(three, "/app/{}")
    set_quota(three, 64, (1, 2, 3))
    for seq in three.seqs:
        adoption.switch(three, former, seq)
    printed = [roll_out(three, 1, 2, 3)]
    assert takes_writes(three), printed
