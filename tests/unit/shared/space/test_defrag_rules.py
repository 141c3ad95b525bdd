"""Whether a member is defragmented, when it may start, and when NOSPACE is disarmed."""

from dataclasses import replace

import pytest

from etcd_component.advice.remedy import UP, Edit, steps
from etcd_component.etcd_api.members import Alarm, Member, MemberStatus
from etcd_component.shared.members import gate
from etcd_component.shared.observation.member import ObservedMember
from etcd_component.shared.operations.operations import Operation
from etcd_component.shared.operations.verdict import RefuseVerdict
from etcd_component.shared.space import defrag
from etcd_component.shared.space.defrag import Attempt, DefragSituation, Rule, Update
from tests.unit.helpers.codes import Code
from tests.unit.helpers.etcd.observed import answering

MIB, NOW = 1024**2, 1_800_000_000
RULE = Rule(50, 100 * MIB, "", "UTC", compact=False)
NIGHT = replace(RULE, window="22:00-04:00")
COMPACT = replace(RULE, compact=True)


def member(size=10, in_use=10, number=1, **more):
    """Sizes in MiB, of a quota of 1000."""
    values = {"quota": 1000 * MIB, "revision": 9, "compacted": 5} | more
    return answering(f"etcd-{number}", number, size=size * MIB, in_use=in_use * MIB, **values)


def situation(own, **more):
    usual = {
        "has_alarm": False,
        "stops_quorum": False,
        "minute": 720,
        "now": NOW,
        "last": Attempt(),
    }
    return DefragSituation(own, **usual | more)


def attempt(ago, size, futile, compacted=5):
    return Attempt(NOW - ago, compacted, size * MIB, futile)


@pytest.mark.parametrize(
    ("window", "inside", "outside"),
    [
        ("", (0, 1439), ()),
        ("02:00-04:30", (120, 269), (119, 270)),
        ("22:00-04:00", (1320, 1439, 0, 239), (240, 1319)),
        ("22:00-00:00", (1320, 1439), (0, 1319)),
    ],
)
def test_a_window_includes_its_start_and_excludes_its_end(window, inside, outside):
    assert [m for m in (*inside, *outside) if defrag.is_in_window(window, m)] == [*inside]


FULL = member(1000, 1000)
ALARM = {"has_alarm": True}
DUE = {
    "both thresholds": (RULE, member(200, 100), {}, True),
    "too few bytes": (RULE, member(150, 51), {}, False),
    "too small a share": (RULE, member(400, 201), {}, False),
    "near the quota": (RULE, member(800, 750), {}, True),
    "not near enough": (RULE, member(799, 700), {}, False),
    "near the quota, little to gain": (RULE, member(800, 751), {}, False),
    "history, if it may be dropped": (COMPACT, member(800, 800), {}, True),
    "no history to drop": (COMPACT, member(800, 800, compacted=9), {}, False),
    "outside the window": (NIGHT, member(900, 100), {}, False),
    "inside the window": (NIGHT, member(200, 100), {"minute": 0}, True),
    "alone": (RULE, member(700, 100), {"stops_quorum": True}, False),
    "alone, near the quota": (RULE, member(800, 100), {"stops_quorum": True}, True),
    "alone, in a window": (NIGHT, member(200, 100), {"stops_quorum": True, "minute": 0}, True),
    "after a futile run": (RULE, member(200, 100), {"last": attempt(239, 200, 1)}, False),
    "later": (RULE, member(200, 100), {"last": attempt(240, 200, 1)}, True),
    "after many": (RULE, member(200, 100), {"last": attempt(86399, 200, 30)}, False),
    "a day later": (RULE, member(200, 100), {"last": attempt(86400, 200, 30)}, True),
    "clock set back": (RULE, member(200, 100), {"last": attempt(-5, 200, 1)}, True),
    "alarm overrides the window": (NIGHT, FULL, ALARM, True),
    "alarm of another member": (RULE, member(100, 100), ALARM, False),
    "alarm, nothing changed": (RULE, FULL, ALARM | {"last": attempt(10**6, 1000, 1)}, False),
    "alarm, compacted since": (RULE, FULL, ALARM | {"last": attempt(1, 1000, 1, 4)}, True),
    "alarm, grown since": (RULE, FULL, ALARM | {"last": attempt(1, 10, 0)}, True),
    "alarm, has just failed": (COMPACT, FULL, ALARM | {"last": attempt(1, 0, 1)}, False),
    "alarm, failed a while ago": (RULE, FULL, ALARM | {"last": attempt(240, 0, 1)}, True),
}


@pytest.mark.parametrize(("rule", "own", "more", "expected"), DUE.values(), ids=DUE)
def test_the_timer_defragments(rule, own, more, expected):
    assert defrag.is_due(rule, situation(own, **more)) is expected


def test_history_is_dropped_only_if_asked_for_and_needed():
    assert defrag.should_compact(COMPACT, member(1000, 800))
    assert not defrag.should_compact(COMPACT, member(1000, 799))
    assert not defrag.should_compact(RULE, FULL)


@pytest.mark.parametrize(
    ("before", "after", "expected"),
    [(member(200, 100), 150, False), (member(200, 100), 151, True), (FULL, 990, True)],
)
def test_a_run_is_futile_if_it_reclaims_less_than_half(before, after, expected):
    assert defrag.is_futile(before, after * MIB) is expected


@pytest.mark.parametrize(
    ("follower", "more", "waited", "expected"),
    [
        (member(200, 100, 2), {}, 1, True),
        (member(200, 100, 2), {}, 2, False),
        (member(200, 100, 2), ALARM, 0, False),
        (member(100, 100, 2), {}, 0, False),
        (member(200, 100, 2, is_voter=False), {}, 0, False),
    ],
)
def test_the_leader_goes_last_but_does_not_wait_for_ever(follower, more, waited, expected):
    own = member(200, 100, is_leader=True)
    seen = situation(own, **more)
    assert defrag.lets_followers_go_first(RULE, seen, [own, follower], waited) is expected


@pytest.mark.parametrize(
    ("update", "without_alarm", "with_alarm"),
    [
        ((120, 120, False, False), False, False),
        ((119, 999, False, False), True, False),
        ((999, 119, False, False), True, False),
        ((899, 999, True, False), True, False),
        ((899, 999, True, True), True, True),
        ((900, 999, True, True), False, False),
    ],
)
def test_the_timer_waits_for_an_update_but_not_for_a_failed_one(update, without_alarm, with_alarm):
    assert defrag.is_updating(Update(*update), 120, has_alarm=False) is without_alarm
    assert defrag.is_updating(Update(*update), 120, has_alarm=True) is with_alarm


@pytest.mark.parametrize(
    ("other", "busy", "absent"),
    [
        ({}, "", ""),
        (
            {"is_defragmenting": True},
            Code("defrag-in-progress").worded("etcd-1 is being defragmented"),
            "",
        ),
        (
            {"sends_snapshot": True},
            Code("snapshot-in-progress").worded("etcd-1 is sending a snapshot"),
            "",
        ),
        (
            {"error": "late", "is_silent": True},
            "",
            Code("defrag-voter-unreachable").worded("etcd-1 does not answer: late"),
        ),
        (
            {"has_leader": False},
            "",
            Code("defrag-voter-without-leader").worded("etcd-1 has no leader"),
        ),
        ({"error": "refused", "is_voter": False}, "", ""),
        (
            {"is_silent": True, "is_voter": False},
            Code("learner-starting").worded("the learner etcd-1 is starting"),
            "",
        ),
    ],
)
def test_what_a_member_waits_for(other, busy, absent):
    assert (
        defrag.describe_busy_member([member(**other)]),
        defrag.describe_absent_voter([member(**other)]),
    ) == (busy, absent)


@pytest.mark.parametrize(
    ("kinds", "verdict"),
    [((), gate.Pass), (("NOSPACE",), gate.Pass), (("NOSPACE", "CORRUPT"), RefuseVerdict)],
)
def test_the_gate_lets_nospace_pass_and_no_other_alarm(kinds, verdict):
    own, alarms = Member(1, "etcd-1", ("peer",), ("client",)), tuple(Alarm(1, k) for k in kinds)
    seen = ObservedMember.from_entry(own).with_status(MemberStatus(1, 1, 1))
    view = gate.View("etcd-1", seen, seen, (), alarms)
    assert isinstance(gate.decide(view, Operation.DEFRAG), verdict)
    assert isinstance(gate.decide(replace(view, alarms=None), Operation.DEFRAG), RefuseVerdict)


def test_a_sweep_takes_followers_then_learners_and_the_present_leader_last():
    members = [member(number=1, is_leader=True), member(number=2, is_voter=False)]
    members += [member(20, number=3), member(number=4)]
    done = []
    while chosen := defrag.next_member(members, done):
        done.append(chosen.id)
    assert done == [3, 4, 2, 1]
    assert defrag.choose_successor(members).id == 4
    assert defrag.choose_successor(members[:2]) is None
    assert defrag.choose_successor([*members, ObservedMember("etcd-5", 5, error="refused")]).id == 4


@pytest.mark.parametrize("away", [{"error": "refused"}, {"has_leader": False}])
@pytest.mark.parametrize(("voters", "is_refused"), [(3, True), (4, True), (5, False)])
def test_a_voter_may_be_away_if_the_quorum_can_spare_another(away, voters, is_refused):
    members = [member(**away), *(member(number=seq) for seq in range(2, voters + 1))]
    objection = defrag.objection([*members, member(number=9, is_voter=False)])
    assert (Edit("etcd_lost", True) in steps(objection)) is bool(objection) is is_refused


def test_a_member_that_has_missed_a_higher_quota_needs_the_update():
    missed = defrag.explain_missed_quota(member(1000), 2000 * MIB)
    assert (missed, steps(missed)) == (Code("quota-not-rolled-out"), (UP,))
    assert not defrag.explain_missed_quota(member(1000), 1100 * MIB)
    assert not defrag.explain_missed_quota(member(850), 1000 * MIB)


@pytest.mark.parametrize(
    ("other", "reason"),
    [
        (member(900), ""),
        (member(901), "etcd-1 uses 901 MiB of its quota of 1000 MiB"),
        (member(901, is_voter=False), "etcd-1 uses 901 MiB of its quota of 1000 MiB"),
        (member(901, quota=2000 * MIB), ""),
        (ObservedMember("etcd-1", error="refused"), ""),
        (ObservedMember("etcd-1", is_voter=False, error="refused"), ""),
    ],
)
def test_the_alarm_stays_until_each_member_is_below_its_own_quota(other, reason):
    assert defrag.describe_full_members([member(number=2), other]) == reason


def test_a_full_member_that_is_cut_off_from_the_others_does_not_keep_the_alarm():
    cut_off = answering("etcd-5", 5, size=100, quota=100, has_leader=False)
    assert defrag.describe_full_members([member(number=2), cut_off]) == ""
