"""When a member may leave, and when a lost member may be removed."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Any

import pytest

from etcd_component.agent.lifecycle import leave as leave_command
from etcd_component.agent.runtime import node_state
from etcd_component.agent.runtime.instance import Instance
from etcd_component.shared.io.output import Refusal
from etcd_component.shared.members.leaving import (
    LeaveObservation,
    WayOfLeaving,
    decide_leave,
    decide_remove_lost,
    how_to_leave,
)
from etcd_component.shared.observation.member import ObservedMember
from etcd_component.shared.operations.verdict import Proceed, RefuseVerdict
from tests.unit.agent.fake_etcd import member
from tests.unit.agent.fake_machine import Machine, machine
from tests.unit.agent.leaving import THREE, Others, leave_without
from tests.unit.helpers.codes import Code, refuses
from tests.unit.helpers.etcd.observed import with_health

if TYPE_CHECKING:
    from etcd_component.etcd_api.members import Member

__all__ = ["machine"]

ALONE = LeaveObservation(
    name="etcd-1",
    voters=(),
    learners_only=False,
    peers=(),
    has_joined=True,
    answers=True,
    peers_noted=True,
    peers_file="/etc/etcd/etcd/peers",
    unit="etcd.service",
)


def test_leaving_member_asks_known_voters() -> None:
    urls = ("https://m2:2379", "https://m3:2379")
    observation = replace(ALONE, voters=urls, learners_only=True, peers=("x",), answers=False)
    assert how_to_leave(observation) is WayOfLeaving.THROUGH_VOTERS


def test_only_voter_cannot_leave_while_learners_remain() -> None:
    result = how_to_leave(replace(ALONE, learners_only=True, peers=("x",)))
    assert isinstance(result, RefuseVerdict)
    assert result == Code("leave-of-only-voter").saying("it is the only voter")


def test_member_cannot_leave_when_no_other_member_answers() -> None:
    line = "  - etcd-2 at https://m2:2380: not-running"
    result = how_to_leave(replace(ALONE, peers=(line,)))
    assert isinstance(result, RefuseVerdict)
    assert result == Code("leave-without-peers", lines=line).saying("no other member answers", line)


@pytest.mark.parametrize(
    ("changes", "reason"),
    [
        ({}, Code("leave-of-only-member").saying("it is the only member")),
        ({"answers": False}, Code("leave-of-only-member")),
        ({"peers_noted": False}, Code("leave-of-only-member")),
        (
            {"answers": False, "peers_noted": False},
            Code("leave-without-peer-list", peers_file=ALONE.peers_file).saying(
                "/etc/etcd/etcd/peers, the list of the other members, is missing"
            ),
        ),
    ],
)
def test_only_member_cannot_leave(changes: dict[str, bool], reason: Code) -> None:
    result = how_to_leave(replace(ALONE, **changes))  # type: ignore[arg-type]
    assert isinstance(result, RefuseVerdict)
    assert result == reason


@pytest.mark.parametrize("answers", [True, False])
def test_instance_that_never_joined_is_only_stopped(answers: bool) -> None:
    """Such an instance has no vote in any cluster."""
    result = how_to_leave(replace(ALONE, has_joined=False, answers=answers, peers_noted=False))
    assert result is WayOfLeaving.NEVER_JOINED


def other_members(healthy: int, unhealthy: int, learners: int = 0) -> list[ObservedMember]:
    """The given numbers of other members; their IDs start with 2."""
    voters = {member(2 + number): number < healthy for number in range(healthy + unhealthy)}
    first = 2 + healthy + unhealthy
    return with_health(
        voters | {member(number, learner=True): True for number in range(first, first + learners)}
    )


@pytest.mark.parametrize(
    ("healthy", "unhealthy", "allowed"),
    [
        (1, 0, True),
        (0, 1, False),
        (2, 0, True),
        (1, 1, False),
        (3, 0, True),
        (2, 1, True),
        (1, 2, False),
        (3, 1, True),
        (2, 2, False),
        (3, 2, True),
        (2, 3, False),
    ],
)
@pytest.mark.parametrize("learners", [0, 2])
def test_voter_may_leave_only_if_remaining_voters_keep_quorum(
    healthy: int, unhealthy: int, allowed: bool, learners: int
) -> None:
    result = decide_leave(
        ObservedMember.from_entry(member(1)), other_members(healthy, unhealthy, learners)
    )
    assert isinstance(result, Proceed if allowed else RefuseVerdict)


def test_only_voter_must_promote_a_learner_before_it_leaves() -> None:
    result = decide_leave(ObservedMember.from_entry(member(1)), other_members(0, 0, learners=2))
    assert isinstance(result, RefuseVerdict)
    assert result == Code("leave-before-promotion").worded(
        "it is the only voter; promote a learner first"
    )


def test_learner_may_always_leave() -> None:
    assert (
        decide_leave(ObservedMember.from_entry(member(1, learner=True)), other_members(0, 2))
        == Proceed()
    )


def test_leave_refusal_names_unhealthy_voters() -> None:
    others = with_health({member(2): True, member(3): False, member(4, started=False): False})
    result = decide_leave(ObservedMember.from_entry(member(1)), others)
    assert isinstance(result, RefuseVerdict)
    assert result == Code("leave-breaks-quorum").worded(
        "2 of the 3 remaining voters must be healthy, but only 1 are (unhealthy: etcd-3 4 (never"
        " started)); start them first"
    )


@pytest.mark.parametrize(
    ("healthy", "unhealthy", "allowed"),
    [
        # A cluster of one or two voters cannot lose any.
        (0, 0, False),
        (1, 0, False),
        (2, 0, True),
        (1, 1, False),
        # The quorum of four voters is three.
        (3, 0, True),
        (2, 1, False),
        (4, 0, True),
        (3, 1, True),
        (2, 2, False),
        (4, 1, True),
        (3, 2, False),
    ],
)
@pytest.mark.parametrize("learners", [0, 2])
def test_lost_voter_is_removed_only_if_other_voters_have_quorum(
    healthy: int, unhealthy: int, allowed: bool, learners: int
) -> None:
    result = decide_remove_lost(
        ObservedMember.from_entry(member(1)), other_members(healthy, unhealthy, learners)
    )
    assert isinstance(result, Proceed if allowed else RefuseVerdict)


@pytest.mark.parametrize(
    ("healthy", "unhealthy", "allowed"), [(1, 0, True), (1, 1, False), (2, 1, True), (2, 2, False)]
)
def test_lost_learner_does_not_count_for_quorum(
    healthy: int, unhealthy: int, allowed: bool
) -> None:
    result = decide_remove_lost(
        ObservedMember.from_entry(member(1, learner=True)), other_members(healthy, unhealthy)
    )
    assert isinstance(result, Proceed if allowed else RefuseVerdict)


def test_removal_refusal_states_missing_voters() -> None:
    result = decide_remove_lost(ObservedMember.from_entry(member(1)), other_members(1, 2))
    assert isinstance(result, RefuseVerdict)
    assert result == Code("removal-without-quorum").worded(
        "3 of 4 voters must be healthy, but only 1 are"
    )


# ---- members that leave before their join is recorded


WAITING = (THREE[0], *(replace(founder, client_urls=()) for founder in THREE[1:]))
FOUNDERS = ",".join(f"etcd-{founder.id}={founder.peer_url}" for founder in THREE)


@pytest.mark.parametrize(
    ("state", "lists", "decision"),
    [
        # The other founders never started, and will need its vote when they do.
        ("new", {1: WAITING}, RefuseVerdict),
        ("new", {}, RefuseVerdict),
        # The founders formed the cluster.
        ("new", {1: THREE}, WayOfLeaving),
        ("new", {2: THREE}, WayOfLeaving),
        ("new", {1: WAITING, 3: THREE}, WayOfLeaving),
        # It was joining a formed cluster.
        ("existing", {2: THREE}, WayOfLeaving),
        ("existing", {}, RefuseVerdict),
    ],
)
def test_joining_member_leaves_only_if_cluster_is_formed(
    machine: Machine,
    state: str,
    lists: dict[int, tuple[Member, ...]],
    decision: type,
) -> None:
    machine.configure(f"initial-cluster-state: {state}\ninitial-cluster: {FOUNDERS}\n")
    url = THREE[0].peer_url
    instance = replace(Instance.load(machine.paths), peer_url=url, new_peer_url=url)
    others: Any = Others(lists)
    result = how_to_leave(
        leave_command._observe_peers(others, instance, node_state.read(instance.paths))
    )
    assert isinstance(result, decision)
    assert result is not WayOfLeaving.NEVER_JOINED


# ---- members whose files are lost


ALL_FILES = {"configuration", "membership", "known_peers", "identity"}


@pytest.mark.parametrize(
    "missing",
    [
        set(),
        {"membership"},
        {"membership", "identity"},
        {"configuration"},
        ALL_FILES - {"known_peers"},
    ],
)
def test_member_with_missing_files_leaves_through_other_members(
    machine: Machine, monkeypatch: pytest.MonkeyPatch, missing: set[str]
) -> None:
    urls = [THREE[0].client_url, THREE[1].client_url, THREE[2].client_url]
    assert leave_without(machine, monkeypatch, missing, {2: THREE}) == [*urls, "stop"]


@pytest.mark.parametrize("missing", [{"membership", "known_peers"}, ALL_FILES - {"configuration"}])
def test_member_without_list_of_peers_cannot_leave(
    machine: Machine, monkeypatch: pytest.MonkeyPatch, missing: set[str]
) -> None:
    machine.have_data()
    with refuses("leave-without-peer-list"):
        leave_without(machine, monkeypatch, missing, {})


def test_member_without_configuration_suggests_member_remove(
    machine: Machine, monkeypatch: pytest.MonkeyPatch
) -> None:
    machine.have_data()
    with pytest.raises(Refusal, match="`etcdctl member remove` on another node"):
        leave_without(machine, monkeypatch, ALL_FILES | {"settings"}, {2: THREE})


def test_leave_does_nothing_without_a_member_on_the_machine(
    machine: Machine, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    assert leave_without(machine, monkeypatch, ALL_FILES, {2: THREE}) == []
    machine.write(machine.paths.left, "")
    machine.have_data()
    assert leave_without(machine, monkeypatch, {"membership"}, {2: THREE}) == []
    assert capsys.readouterr().out == "cluster etcd has no member on this machine\n" * 2
