"""No rule takes the defaults of an observed member for good news."""

import json
from dataclasses import replace

from etcd_component.etcd_api.members import Member, MemberStatus
from etcd_component.shared.members import gate, leaving, version
from etcd_component.shared.observation.member import ObservedMember
from etcd_component.shared.operations.verdict import RefuseVerdict
from etcd_component.shared.protocol.space import decode_member, encode_member
from etcd_component.shared.space import defrag

ONE, TWO, THREE = (
    ObservedMember.from_entry(Member(n, f"etcd-{n}", ("p",), ("c",))) for n in (1, 2, 3)
)
SILENT_IN_0_4 = (
    '{"name": "etcd-2", "id": 2, "is_voter": true, "error": "late", "is_silent": true, "size": 0,'
    ' "in_use": 0, "quota": 0, "revision": 0, "compacted": 0, "is_leader": false, "has_leader":'
    ' true, "is_defragmenting": false, "sends_snapshot": false, "started": 0}'
)


def test_members_that_were_not_queried_allow_nothing():
    own, others = ONE.with_status(MemberStatus(1, 7, 1)), (TWO, THREE)
    assert gate.find_refusal(gate.View("etcd-1", own, own, (), alarms=())) is None
    assert gate.find_refusal(gate.View("etcd-1", own, own, others, alarms=()))
    assert gate.find_refusal(gate.View("etcd-1", own, own, alarms=()))
    assert gate.find_refusal(gate.View("etcd-1", ONE, ONE, (), alarms=()))
    assert isinstance(gate.choose_healthy(others, own), RefuseVerdict)
    assert isinstance(leaving.decide_leave(own, others), RefuseVerdict)
    assert isinstance(leaving.decide_remove_lost(own, others), RefuseVerdict)
    assert version.survey_fault(version.Survey(others))
    assert defrag.objection([own, *others])
    assert defrag.choose_successor(others) is None
    assert not defrag.is_safe(TWO)


def test_space_prints_and_reads_a_member_as_earlier_releases_do():
    assert json.dumps(encode_member(replace(TWO, error="late", is_silent=True))) == SILENT_IN_0_4
    expected = ObservedMember("etcd-2", 2, error="late", is_silent=True)
    assert decode_member(json.loads(SILENT_IN_0_4)) == expected
