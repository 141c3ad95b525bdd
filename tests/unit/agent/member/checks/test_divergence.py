"""A member that is ahead of its quorum is told from one that is behind."""

from itertools import product
from types import SimpleNamespace

import pytest

from etcd_component.agent.etcd import wal
from etcd_component.agent.fence import record as fence_record
from etcd_component.agent.member.checks import divergence
from etcd_component.shared.members.divergence import DataHistory, evidence, find_overwritten_index
from tests.unit.agent.fake_machine import machine
from tests.unit.agent.fence.fake_peers import FOUNDED, member, network, serving, url
from tests.unit.agent.wal_files import STATE, entry, frame, metadata, record
from tests.unit.helpers.codes import Code
from tests.unit.helpers.etcd import databases

__all__ = ["machine", "member", "network"]

OWN = DataHistory(committed=50, revision=30, compacted=-1, checksum=7)


@pytest.mark.parametrize(
    ("theirs", "shown"),
    [
        (OWN, ""),
        (DataHistory(), ""),
        (DataHistory(90, 70, -1, 7), ""),
        (DataHistory(90, 70, 20, 8), ""),
        (
            DataHistory(90, 29, -1, 8),
            Code("diverged-revision").worded("it is at revision 30, they are at 29"),
        ),
        (
            DataHistory(49),
            Code("diverged-raft-index").worded("it has committed Raft entry 50, they are at 49"),
        ),
        (
            DataHistory(90, 70, -1, 8),
            Code("diverged-checksum").worded("up to revision 30 they have other writes"),
        ),
    ],
)
def test_evidence_of_lost_writes(theirs, shown):
    assert evidence(OWN, theirs) == shown
    assert evidence(DataHistory(), theirs) == ""


def test_entries_that_were_never_committed_do_not_count(tmp_path):
    (tmp_path / "member/wal").mkdir(parents=True)
    (tmp_path / "member/wal/0.wal").write_bytes(metadata() + entry(9) + STATE + entry(10))
    assert wal.read_outline(tmp_path) == wal.Log(last=10, committed=9, terms=((3, 9),))


@pytest.mark.parametrize(
    ("theirs", "index"),
    [([(2, 5)], 0), ([(3, 20), (4, 51)], 0), ([(3, 20), (4, 50)], 50), ([(4, 12), (5, 13)], 12)],
)
def test_a_later_term_must_begin_after_the_committed_entries(theirs, index):
    assert find_overwritten_index(50, [(2, 5), (3, 20), (9, 51)], theirs) == index
    assert find_overwritten_index(50, [], theirs) == 0


def test_a_member_that_stopped_after_it_received_a_snapshot_has_lost_nothing(tmp_path):
    """Its entries end at 9 in term 3. The snapshot is at 100, in term 5, which began at 10."""
    received = frame(record(5, b"\x08\x64\x10\x05")) + frame(record(3, b"\x08\x05\x18\x64"))
    (tmp_path / "member/wal").mkdir(parents=True)
    (tmp_path / "member/wal/0.wal").write_bytes(metadata() + entry(9) + received)
    log = wal.read_outline(tmp_path)
    assert find_overwritten_index(log.committed, log.terms, [(3, 9), (5, 10)]) == 0
    assert find_overwritten_index(log.committed, log.terms, [(6, 100)]) == 100


@pytest.mark.parametrize(
    ("second", "third", "differs"),
    [
        ("abc", "abc", False),
        ("ab", "abcd", False),
        ("axc", "abc", False),
        ("axc", "", False),
        ("axc", "axc", True),
        ("ax", "axcd", True),
    ],
)
def test_a_member_that_serves_is_compared_with_the_majority(
    member, network, monkeypatch, second, third, differs
):
    """Each letter is a write. A member with the higher term becomes ready with lost writes."""
    writes = {url(1): "abc", url(2): second, url(3): third}
    network.update({at: serving(FOUNDED, 1, 2, 3) for at in writes if writes[at]})
    databases.write_member(member.data / "member")

    def hashed(_, at, revision=0):
        return DataHistory(None, len(writes[at]), -1, hash(writes[at][: revision or None]))

    monkeypatch.setattr(divergence.EtcdClient, "history", hashed)
    assert bool(divergence.find_evidence(member, SimpleNamespace(is_active=True))) == differs


@pytest.mark.parametrize(
    ("voters", "needed", "asked_if_equal"),
    [
        ((1,), 1, 0),
        ((1, 2), 2, 0),
        ((1, 2, 3), 2, 1),
        ((2, 3, 4), 2, 2),
        ((1, 2, 3, 4), 3, 1),
        ((1, 2, 3, 4, 5), 3, 2),
    ],
)
def test_few_peers_are_asked_and_every_differing_quorum_is_found(
    member, network, monkeypatch, voters, needed, asked_if_equal
):
    others, asked = [url(seq) for seq in voters if seq != 1], []
    network[url(1)] = serving(FOUNDED, *voters)
    databases.write_member(member.data / "member")
    monkeypatch.setattr(divergence, "_difference", lambda _, at, __: asked.append(at) or texts[at])
    for answers in product(("differs", ""), repeat=len(others)):
        texts = dict(zip(others, answers, strict=True))
        asked.clear()
        found = divergence.find_evidence(member, SimpleNamespace(is_active=True))
        assert bool(found) == (answers.count("differs") >= needed)
    assert len(asked) == asked_if_equal  # In the last round, no peer differs.


@pytest.mark.parametrize(("cluster_id", "is_found"), [(FOUNDED, True), (7, False)])
def test_a_member_is_compared_with_those_that_joined_after_its_last_rollout(
    machine, member, network, monkeypatch, cluster_id, is_found
):
    """A survivor was alone at its restore; only the fence has seen the others join."""
    machine.write(machine.paths.known_peers, "")
    network.update({url(seq): serving(FOUNDED, 1, 2, 3) for seq in (2, 3)})
    fence_record.note_members(member.paths, cluster_id, network[url(2)].members)
    monkeypatch.setattr(divergence.EtcdClient, "history", lambda *_: DataHistory())
    monkeypatch.setattr(divergence.EtcdClient, "takes_part", lambda *_: True)
    monkeypatch.setattr(divergence.EtcdClient, "metric", lambda *_: 73)
    found = divergence.find_evidence(
        member, SimpleNamespace(is_active=False), wal.Log(committed=86)
    )
    assert found == (Code("diverged-raft-index", own=86, theirs=73) if is_found else "")
