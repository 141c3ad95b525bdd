"""There is one type for an observed member, and no rule takes its defaults for good news."""

import ast
import json
from dataclasses import replace
from pathlib import Path

import etcd_component
from etcd_component.etcd_api.members import Member, MemberStatus
from etcd_component.shared.members import gate, leaving, version
from etcd_component.shared.observation.member import ObservedMember
from etcd_component.shared.operations.verdict import RefuseVerdict
from etcd_component.shared.protocol.space import decode_member, encode_member
from etcd_component.shared.space import defrag
from tests.unit.helpers.source_code import parsed, walk

PACKAGE = Path(etcd_component.__file__).parent
ONE, TWO, THREE = (
    ObservedMember.from_entry(Member(n, f"etcd-{n}", ("p",), ("c",))) for n in (1, 2, 3)
)
SILENT_IN_0_4 = (
    '{"name": "etcd-2", "id": 2, "is_voter": true, "error": "late", "is_silent": true, "size": 0,'
    ' "in_use": 0, "quota": 0, "revision": 0, "compacted": 0, "is_leader": false, "has_leader":'
    ' true, "is_defragmenting": false, "sends_snapshot": false, "started": 0}'
)


def nodes_of_files_with(*words):
    for path in PACKAGE.rglob("*.py"):
        text = path.read_text()
        if any(word in text for word in words):
            name = str(path.relative_to(PACKAGE))
            yield from ((name, node) for node in walk(parsed(text)))


def test_one_class_holds_the_health_of_a_member():
    fields = [f"{name}: bool" for name in ("healthy", "ready", "has_leader", "is_leader")]
    holders = {
        node.name
        for _, node in nodes_of_files_with(*fields)
        if isinstance(node, ast.ClassDef)
        for line in node.body
        if isinstance(line, ast.AnnAssign) and ast.unparse(line).startswith(tuple(fields))
    }
    assert holders == {"ObservedMember"}


def test_only_the_parser_makes_an_answer_of_etcd():
    answers = ("MemberStatus", "Versions")
    makers = {
        name
        for name, node in nodes_of_files_with(*answers)
        if isinstance(node, ast.Call) and getattr(node.func, "id", "") in answers
    }
    assert makers == {"etcd_api/members.py"}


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
