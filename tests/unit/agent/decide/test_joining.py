"""How an instance becomes a member: it resumes, joins, bootstraps, waits or is refused."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import pytest

from etcd_component.agent.decide.joining import (
    Join,
    JoinDecision,
    JoinStep,
    Observed,
    Resume,
    SetAside,
    decide,
    pending_founders,
)
from etcd_component.agent.decide.peer_reports import (
    FORMED,
    FORMING,
    NOT_RUNNING,
    UNREACHABLE,
    PeerReport,
    PeerReports,
    PeerState,
)
from etcd_component.shared.members.peer import Peer
from etcd_component.shared.operations.verdict import RefuseVerdict
from tests.unit.helpers.codes import Code

ONE, TWO, THREE = (Peer(f"etcd-{seq}", f"https://10.0.0.{seq}:2380") for seq in (1, 2, 3))
FOUNDERS = ",".join(f"{peer.name}={peer.url}" for peer in (ONE, TWO, THREE))
INSTANCE = Observed("etcd-1", "etcd", "/data/etcd", ONE.url, names_peers=True, knows_peers=True)
FOUNDER = replace(INSTANCE, founders=FOUNDERS)
DATA = replace(INSTANCE, holds_member=True, has_membership=True, has_joined=True)

STARTED = replace(DATA, has_joined=False, founders=FOUNDERS, began_with_others=True)


def peer_reports(second: str, third: str | None = None) -> PeerReports:
    reports = [PeerReport(TWO, PeerState(second, "no route" if second == UNREACHABLE else ""))]
    if third:
        reports.append(PeerReport(THREE, PeerState(third)))
    return PeerReports(tuple(reports))


IDLE = peer_reports(NOT_RUNNING, FORMING)


def after_waiting(observed: Observed, reports: PeerReports = IDLE, **changes: Any) -> Observed:
    """The observation once the time to wait for the peers is over."""
    return replace(observed, reports=reports, may_wait=False, **changes)


@pytest.mark.parametrize(
    ("observed", "decision"),
    [
        # The data directory contains a member.
        (DATA, Resume()),
        (replace(DATA, has_joined=False), Resume()),
        (replace(DATA, reports=peer_reports(FORMED)), Resume()),
        (replace(DATA, has_membership=False, owns_data=True), Resume(restore_membership=True)),
        (replace(DATA, owns_data=True), Resume()),
        # A restore was begun, and has left the data in place.
        (replace(DATA, restore_is_open=True), JoinStep.GIVE_UP_RESTORE),
        (replace(DATA, restore_is_open=True, rejoin=1), JoinStep.TRY_DATA),
        (replace(DATA, restore_is_open=True, rejoin=1, verdict="fenced"), SetAside("fenced")),
        (replace(INSTANCE, restore_is_open=True), JoinStep.ASK_PEERS),
        # A rejoin is requested.
        (replace(DATA, rejoin=1), JoinStep.TRY_DATA),
        (replace(DATA, rejoin=1, has_membership=False, owns_data=True), JoinStep.TRY_DATA),
        (replace(DATA, rejoin=1, verdict=""), Resume()),
        (replace(DATA, rejoin=1, verdict="it failed"), SetAside("it failed")),
        (replace(DATA, rejoin=2, rejoin_done=1), JoinStep.TRY_DATA),
        (replace(DATA, rejoin=1, rejoin_done=1), Resume()),
        (replace(DATA, rejoin=1, rejoin_done=2), Resume()),
        (replace(DATA, rejoin=1, rejoin_done=1, verdict="it failed"), Resume()),
        # This data already replaced those that the rejoin was requested for.
        (replace(DATA, rejoin=1, has_copy=True), Resume()),
        # etcd ended between creating its WAL and saving the voters in it.
        (replace(DATA, has_joined=False, is_blank=True), JoinStep.DISCARD_BLANK),
        (replace(STARTED, is_blank=True), JoinStep.DISCARD_BLANK),
        # It started with other founders than the inventory has now.
        (replace(STARTED, objection=None), JoinStep.ASK_FOUNDERS),
        (replace(STARTED, objection=""), JoinStep.DISCARD_ATTEMPT),
        (replace(STARTED, objection="a peer is in a formed cluster"), Resume()),
        # Without data, every instance asks its peers first.
        (INSTANCE, JoinStep.ASK_PEERS),
        (FOUNDER, JoinStep.ASK_PEERS),
        (replace(INSTANCE, has_joined=True), JoinStep.ASK_PEERS),
        (replace(DATA, has_left=True), JoinStep.ASK_PEERS),
        # Every instance without data joins a formed cluster.
        (after_waiting(INSTANCE, peer_reports(FORMED)), Join(TWO)),
        (after_waiting(FOUNDER, peer_reports(NOT_RUNNING, FORMED)), Join(THREE)),
        (after_waiting(FOUNDER, peer_reports(UNREACHABLE, FORMED)), Join(THREE)),
        (after_waiting(FOUNDER, peer_reports(FORMED, FORMED)), Join(TWO)),
        (after_waiting(INSTANCE, peer_reports(FORMED), has_joined=True), Join(TWO)),
        (after_waiting(INSTANCE, peer_reports(FORMED), has_left=True), Join(TWO)),
        (after_waiting(DATA, peer_reports(FORMED), has_left=True), Join(TWO)),
        (after_waiting(FOUNDER, peer_reports(FORMED), has_begun=True), Join(TWO)),
        # All wait for a formed cluster, except a founder that never started.
        (replace(INSTANCE, reports=IDLE), JoinStep.WAIT),
        (replace(INSTANCE, reports=peer_reports(UNREACHABLE)), JoinStep.WAIT),
        (replace(INSTANCE, reports=PeerReports()), JoinStep.WAIT),
        (replace(FOUNDER, reports=IDLE, has_joined=True), JoinStep.WAIT),
        (replace(FOUNDER, reports=IDLE, has_left=True), JoinStep.WAIT),
        (replace(FOUNDER, reports=IDLE, has_begun=True), JoinStep.WAIT),
        # It was joining a cluster that was formed already.
        (replace(FOUNDER, reports=IDLE, was_joining=True), JoinStep.WAIT),
        (after_waiting(FOUNDER, peer_reports(FORMED), was_joining=True), Join(TWO)),
        (replace(DATA, has_joined=False, was_joining=True), Resume()),
        (replace(FOUNDER, reports=IDLE), JoinStep.BOOTSTRAP),
        (after_waiting(FOUNDER, peer_reports(NOT_RUNNING, NOT_RUNNING)), JoinStep.BOOTSTRAP),
        (after_waiting(FOUNDER, peer_reports(FORMING, FORMING)), JoinStep.BOOTSTRAP),
        (
            after_waiting(replace(FOUNDER, founders=f"{ONE.name}={ONE.url}"), PeerReports()),
            JoinStep.BOOTSTRAP,
        ),
    ],
)
def test_join_decision(observed: Observed, decision: JoinDecision) -> None:
    assert decide(observed) == decision


@pytest.mark.parametrize(
    ("observed", "expected"),
    [
        (
            replace(DATA, has_membership=False),
            Code("unmanaged-member-data", data="/data/etcd").saying(
                "/data/etcd contains a member that etcd-node did not create"
            ),
        ),
        (
            replace(DATA, has_membership=False, rejoin=1),
            Code("unmanaged-member-data"),
        ),
        (
            after_waiting(FOUNDER, has_left=True, has_joined=True),
            Code("bootstrap-after-leaving").saying(
                "etcd-1 has left cluster etcd, and no other member answers:\n  - etcd-2 at",
                "must not bootstrap the cluster again",
            ),
        ),
        (
            after_waiting(FOUNDER, PeerReports(), has_left=True),
            Code("bootstrap-after-leaving", lines="\n  - it was the last member"),
        ),
        (
            after_waiting(FOUNDER, has_joined=True, has_begun=True),
            Code("data-lost-without-peers").saying(
                "etcd-1 has lost its data: /data/etcd is empty, but it was a member before",
                f"\n  - etcd-2 at {TWO.url}: not-running\n  - etcd-3 at {THREE.url}: forming\n",
            ),
        ),
        (
            after_waiting(FOUNDER, PeerReports(), has_joined=True),
            Code("only-member-data-lost").saying(
                "and it was the only member. Restore a backup with etcd_restore"
            ),
        ),
        (
            after_waiting(INSTANCE, PeerReports(), names_peers=False, knows_peers=False),
            Code("machine-wiped", number=1).saying(
                "it was wiped or replaced", "set etcd_rejoin on this host to 1"
            ),
        ),
        (
            after_waiting(INSTANCE, PeerReports(), names_peers=False, knows_peers=False, rejoin=3),
            Code("only-member-wiped").saying(
                "no other member to rejoin", "the final snapshot in /var/backups/etcd/final"
            ),
        ),
        (
            after_waiting(INSTANCE, PeerReports()),
            Code("not-a-founder", lines="\n  - no peer is known"),
        ),
        (after_waiting(INSTANCE, names_peers=False), Code("not-a-founder")),
        (after_waiting(INSTANCE, knows_peers=False), Code("not-a-founder")),
        (
            after_waiting(INSTANCE, has_begun=True),
            Code("not-a-founder").saying(
                "etcd-1 is not one of the founders of cluster etcd",
                "must not bootstrap a second cluster",
            ),
        ),
        (
            after_waiting(replace(INSTANCE, founders=f"{TWO.name}={TWO.url}"), names_peers=False),
            Code("not-a-founder"),
        ),
        (
            after_waiting(
                replace(INSTANCE, founders=f"{TWO.name}={TWO.url}"),
                names_peers=False,
                knows_peers=False,
            ),
            Code("not-a-founder"),
        ),
        (
            after_waiting(replace(INSTANCE, founders=f"{ONE.name}={ONE.url}0")),
            Code("not-a-founder"),
        ),
        (
            after_waiting(replace(FOUNDER, name="etcd-9")),
            Code("not-a-founder", name="etcd-9"),
        ),
        (
            after_waiting(replace(FOUNDER, peer_url="https://10.0.0.9:2380")),
            Code("not-a-founder"),
        ),
        (
            after_waiting(FOUNDER, has_begun=True),
            Code("founder-data-lost").saying(
                "started as a founder before",
                f"\n  - etcd-2 at {TWO.url}: not-running\n",
                "delete /etc/etcd/etcd/identity",
            ),
        ),
        (
            after_waiting(FOUNDER, PeerReports(), has_begun=True),
            Code("founder-data-lost", lines="\n  - it is the only founder"),
        ),
        (
            after_waiting(FOUNDER, was_joining=True),
            Code("join-without-peers").saying(
                "etcd-1 was joining cluster etcd, but no member answers:\n  - etcd-2 at",
                "must not bootstrap a second cluster",
            ),
        ),
        (
            after_waiting(FOUNDER, peer_reports(UNREACHABLE, NOT_RUNNING)),
            Code("bootstrap-peers-unreachable").saying(
                "cannot bootstrap the cluster while these members do not answer",
                f"second cluster:\n  - etcd-2 at {TWO.url}: unreachable (no route)\n  Start",
            ),
        ),
        (
            after_waiting(FOUNDER, peer_reports(NOT_RUNNING)),
            Code("founder-not-checked", founder="etcd-3").saying(
                f"etcd-1 cannot bootstrap the cluster: etcd-3 at {THREE.url} is a founder too"
            ),
        ),
        (
            after_waiting(replace(FOUNDER, founders=f"{FOUNDERS},nonsense")),
            Code("founders-unreadable").saying("the list of founders cannot be read"),
        ),
    ],
)
def test_join_refusal_explains_the_reason(observed: Observed, expected: Code) -> None:
    decision = decide(observed)
    assert isinstance(decision, RefuseVerdict)
    assert decision == expected


@pytest.mark.parametrize(
    ("reports", "names"),
    [
        (peer_reports(NOT_RUNNING, NOT_RUNNING), ("etcd-2", "etcd-3")),
        (peer_reports(NOT_RUNNING, FORMING), ("etcd-2",)),
        (peer_reports(FORMING, FORMING), ()),
        # Another peer has joined a cluster or is unreachable.
        (peer_reports(NOT_RUNNING, FORMED), ()),
        (peer_reports(UNREACHABLE, NOT_RUNNING), ()),
        (PeerReports(), ()),
    ],
)
def test_founders_to_come_are_those_not_running(
    reports: PeerReports, names: tuple[str, ...]
) -> None:
    assert pending_founders(FOUNDERS, reports) == names


def test_founders_to_come_exclude_other_peers() -> None:
    founders = ",".join(FOUNDERS.split(",")[:2])
    assert pending_founders(founders, peer_reports(NOT_RUNNING, NOT_RUNNING)) == ("etcd-2",)
    assert pending_founders(founders, peer_reports(FORMING, NOT_RUNNING)) == ()


def test_peer_reports_group_peers_by_state() -> None:
    reports = peer_reports(UNREACHABLE, FORMED)
    assert [hindrance.peer for hindrance in reports.unreachable] == [TWO]
    assert (reports.formed, reports.idle) == ((THREE,), ())
    assert pending_founders(FOUNDERS, reports) == ()
    assert [report.peer for report in IDLE.idle] == [TWO, THREE]


def test_an_interrupted_switch_brings_no_data_back_after_a_rejoin_has_set_it_aside():
    switching = replace(DATA, holds_member=False, was_switching=True, rejoin=1)
    assert decide(switching) is JoinStep.GIVE_UP_RESTORE
    assert decide(replace(switching, has_copy=True)) is JoinStep.ASK_PEERS
    assert decide(replace(switching, has_copy=True, rejoin_done=1)) is JoinStep.GIVE_UP_RESTORE
