"""How a formed cluster admits a member that joins, and when it refuses."""

from __future__ import annotations

from dataclasses import replace

import pytest

from etcd_component.agent.decide.admission import (
    Admission,
    RoleChange,
    abandoned_learners,
    decide_admission,
    decide_role,
    describe_unique_writes,
    find_at_former_port,
    initial_cluster,
    is_declared_corrupt,
    objection_to_removal,
)
from etcd_component.agent.decide.joining import Observed
from etcd_component.agent.lifecycle.learner import entries_behind
from etcd_component.etcd_api.members import Member
from etcd_component.shared.operations.verdict import RefuseVerdict
from tests.unit.helpers.codes import Code

HERE = Observed("etcd-3", "etcd", "/data/etcd", "https://c:2380")


def member(number: int, letter: str, *, started: bool = True, learner: bool = False) -> Member:
    return Member(
        number,
        f"etcd-{number}" if started else "",
        (f"https://{letter}:2380",),
        (f"https://{letter}:2379",) if started else (),
        learner,
    )


FIRST, SECOND, OWN = member(1, "a"), member(2, "b"), member(3, "c")
ADDED = member(3, "c", started=False, learner=True)


@pytest.mark.parametrize(
    ("observed", "own", "decision"),
    [
        (HERE, None, Admission.ADD),
        (HERE, ADDED, Admission.COMPLETE),
        (replace(HERE, repair=1), ADDED, Admission.COMPLETE),
        (replace(HERE, rejoin=1, rejoin_done=1), ADDED, Admission.COMPLETE),
        # The learner may have had data that are lost now, so its member ID must not be reused.
        (replace(HERE, rejoin=1), ADDED, Admission.REMOVE_FORMER),
        (replace(HERE, rejoin=1), replace(ADDED, is_learner=False), Admission.COMPLETE),
        (replace(HERE, rejoin=1), OWN, Admission.REMOVE_FORMER),
        (replace(HERE, rejoin=2, rejoin_done=1), OWN, Admission.REMOVE_FORMER),
        # A repair alone never joins a member. These instances join for another reason.
        (replace(HERE, repair=1, is_new=True), None, Admission.ADD),
        (replace(HERE, repair=1, rejoin=1, rejoin_done=1), None, Admission.ADD),
        (replace(HERE, repair=1, has_left=True), None, Admission.ADD),
    ],
)
def test_admission_depends_on_the_existing_member_entry(
    observed: Observed, own: Member | None, decision: object
) -> None:
    assert decide_admission(observed, own) == decision


@pytest.mark.parametrize(
    ("observed", "own", "refusal"),
    [
        (
            HERE,
            OWN,
            Code("member-data-lost", id="3", number=1).saying(
                "it is member 3 of the cluster",
                "A member is never removed automatically",
                "set etcd_rejoin on this host to 1 ",
            ),
        ),
        (replace(HERE, founders="x=y"), OWN, Code("member-data-lost", number=1)),
        (replace(HERE, rejoin=4, rejoin_done=4), OWN, Code("member-data-lost", number=5)),
        (
            replace(HERE, repair=1),
            None,
            Code("repair-of-non-member").saying("etcd_repair does not join members"),
        ),
    ],
)
def test_admission_is_refused_with_a_fix(
    observed: Observed, own: Member | None, refusal: Code
) -> None:
    decision = decide_admission(observed, own)
    assert isinstance(decision, RefuseVerdict)
    assert decision == refusal


@pytest.mark.parametrize(
    ("role", "wants_learner", "decision"),
    [
        ("voter", False, RoleChange.NONE),
        ("learner", False, RoleChange.PROMOTE),
        ("unknown", False, RoleChange.PROMOTE),
        ("learner", True, RoleChange.NONE),
        ("unknown", True, RoleChange.NONE),
    ],
)
def test_only_learners_that_should_vote_are_promoted(
    role: str, wants_learner: bool, decision: object
) -> None:
    assert decide_role("etcd-3", role, wants_learner=wants_learner) is decision


@pytest.mark.parametrize(
    ("observed", "own", "is_named"),
    [
        (HERE, OWN, False),
        (replace(HERE, rejoin=1), None, True),
        (replace(HERE, rejoin=1, is_new=True), None, False),
        (replace(HERE, rejoin=1, is_new=True), OWN, True),
        (replace(HERE, rejoin=1, is_new=True, has_copy=True), None, True),
    ],
)
def test_a_counter_that_a_new_host_inherits_disarms_no_alarm(observed, own, is_named):
    assert is_declared_corrupt(observed, own) == is_named


def test_only_a_rejoin_finds_its_entry_at_another_port():
    wiped = replace(HERE, peer_url="https://c:2480", rejoin=1)
    assert find_at_former_port(wiped, [FIRST, OWN]) == OWN
    assert find_at_former_port(replace(wiped, rejoin_done=1), [FIRST, OWN]) is None
    assert find_at_former_port(wiped, [member(4, "c"), member(3, "d")]) is None


def test_voter_cannot_become_a_learner() -> None:
    decision = decide_role("etcd-3", "voter", wants_learner=True)
    assert isinstance(decision, RefuseVerdict)
    assert decision.reason == Code("voter-demotion", name="etcd-3").saying(
        "etcd-3 is a voter, and etcd cannot demote a voter to a learner"
    )


def test_unstarted_learners_missing_from_the_inventory_are_abandoned() -> None:
    lost = member(4, "d", started=False, learner=True)
    running = member(5, "e", learner=True)
    voter = member(6, "f", started=False)
    members = [FIRST, lost, running, voter]
    assert abandoned_learners(members, "etcd-1=https://a:2380") == [lost]
    assert abandoned_learners(members, "x=https://z:2380,etcd-4=https://d:2380") == []
    assert abandoned_learners(members, "") == []


def test_initial_cluster_of_a_joining_member_is_the_current_member_list() -> None:
    unstarted = member(7, "g", started=False)
    both = replace(SECOND, peer_urls=("https://b:2380", "https://b:2381"))
    assert initial_cluster([FIRST, both, ADDED, unstarted], "etcd-3", ("https://c:2380",)) == (
        "etcd-1=https://a:2380,etcd-2=https://b:2380,etcd-2=https://b:2381,"
        "etcd-3=https://c:2380,unstarted-7=https://g:2380"
    )


@pytest.mark.parametrize(
    ("voters", "healthy", "allowed"),
    [
        (1, 0, False),
        (2, 1, False),
        (3, 1, False),
        (3, 2, True),
        (4, 2, False),
        (4, 3, True),
        (5, 2, False),
        (5, 3, True),
        (0, 0, False),
        (0, 5, False),
    ],
)
def test_removal_needs_a_quorum_of_healthy_other_voters(
    voters: int, healthy: int, allowed: bool
) -> None:
    assert (objection_to_removal("etcd-3", voters, healthy, []) == "") is allowed


def test_objection_to_removal_names_unhealthy_members_and_a_fix() -> None:
    of_two = objection_to_removal("etcd-2", 2, 0, ["etcd-1"])
    assert of_two == Code("rejoin-without-quorum").saying(
        "2 of 2 voters must be healthy without it, but 0 are (unhealthy: etcd-1). A clus",
        "A cluster of 2 cannot lose a voter: restore a snapshot",
    )
    of_three = objection_to_removal("etcd-2", 3, 1, ["etcd-1", "etcd-3"])
    assert of_three == Code("rejoin-without-quorum").saying(
        "(unhealthy: etcd-1 etcd-3). Start the other members"
    )
    assert objection_to_removal("etcd-2", 3, 1, []) == Code(
        "rejoin-without-quorum", healthy=1, unhealthy="", fix=of_three.values["fix"]
    )
    assert objection_to_removal("etcd-2", 0, 0, []) == Code("rejoin-without-member-list").saying(
        "cannot be read"
    )


@pytest.mark.parametrize(
    ("own", "highest", "crash", "reason"),
    [
        ("ab", 5, "tocommit(12)", ""),
        ("", 9, "", ""),
        (
            "ab",
            10,
            "",
            Code("kept-data-ahead", highest=10, theirs=9).saying(
                "it has entries up to 10, the others only up to 9"
            ),
        ),
        (
            "cd",
            5,
            "",
            Code("kept-data-of-another-cluster", own_cluster="cd", their_cluster="ab").saying(
                "another cluster (cd; the others are in ab)"
            ),
        ),
        (
            "ab",
            9,
            "entry 5 conflict with committed entry",
            Code("kept-data-conflicts").saying("reset to an older copy"),
        ),
    ],
)
def test_writes_missing_on_other_members_are_reported(
    own: str, highest: int, crash: str, reason: Code | str
) -> None:
    assert describe_unique_writes(own, "ab", highest, 9, crash) == reason


@pytest.mark.parametrize(
    ("index", "applied", "behind"),
    [(100, 89.0, 11), (100, 90.0, 0), (100, None, 0), (20, 0.0, 20), (0, 0.0, 0)],
)
def test_learner_with_90_percent_of_the_entries_is_in_sync(
    index: int, applied: float | None, behind: int
) -> None:
    assert entries_behind(index, applied) == behind
