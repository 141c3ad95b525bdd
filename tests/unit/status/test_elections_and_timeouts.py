"""What the status says of elections, and of queries that have failed."""

import json
from dataclasses import replace

import pytest

from etcd_component.shared.diagnosis import elections
from etcd_component.status.analysis import analyze
from etcd_component.status.collect.members import ClusterStatus
from etcd_component.status.output import formats
from tests.unit.status.observations import members, plain_certificates, with_facts, with_status

__all__ = ["plain_certificates"]

MESSAGES = {
    "start": "newRaft 8e9e [peers: [8e9e,91bc], term: 2, commit: 9, applied: 0, lastindex: 9]",
    "lost": "raft.node: 8e9e lost leader 91bc at term 2",
    "won": "8e9e became leader at term 3",
    "follows": "raft.node: 8e9e elected leader 91bc at term 3",
    "transfer": "8e9e [term 2] received MsgTimeoutNow from 91bc and starts an election",
    "other": "8e9e became candidate at term 3",
}


def as_json(message):
    return json.dumps({"caller": "raft/raft.go:912", "msg": message}, separators=(",", ":"))


def as_console(message):
    return f"2027-01-05T19:00:00Z\tinfo\traft\traft/raft.go:912\t{message}"


@pytest.mark.parametrize("form", [as_json, as_console])
@pytest.mark.parametrize(
    ("events", "ages"),
    [
        ("lost other won", (0,)),
        ("lost won follows lost won other", (4, 1)),
        ("start won", ()),
        ("lost start won", ()),
        ("lost follows", ()),
        ("transfer other lost won", ()),
        ("transfer lost won follows lost won", (0,)),
    ],
)
def test_only_an_election_after_a_lost_leader_counts(form, events, ages):
    newest_first = (form(MESSAGES[event]) for event in reversed(events.split()))
    assert elections.find_won([*enumerate(newest_first)]) == ages


def test_elections_of_all_members_are_noted_and_fail_no_status():
    def text(report):
        return formats.as_text([report], width=100, colour=False)

    assert "election" not in text(analyze(members(3)))
    once = with_facts(members(3), 1, elections=(40,))
    assert "\n1 unplanned election, 40 s ago\n" in text(analyze(once))
    report = analyze(with_facts(once, 2, elections=(300, 5)))
    assert "3 unplanned elections since 5 min ago, the last 5 s ago" in text(report)
    document = formats.as_json("test", [report])
    assert (document["exit"], document["clusters"][0]["elections"]) == (0, [5, 40, 300])


def test_password_is_mentioned_only_after_a_rejection():
    def text(status):
        report = analyze(replace(members(3), status=status))
        return formats.as_text([report], width=200, colour=False)

    assert "password" not in text(ClusterStatus(error="no answer"))
    assert "reset-a-lost-root-password" in text(ClusterStatus(error="no", rejects_password=True))


def test_members_whose_health_check_times_out_are_not_called_unreachable():
    seen = members(3)
    for seq in 1, 2, 3:
        seen = with_status(seen, seq, error="no answer", is_silent=True)
    assert formats.verdict(analyze(seen)).startswith("NO ANSWER. The members are reachable")
