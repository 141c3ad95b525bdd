"""The client of etcd's API: typed errors and parsed responses."""

from __future__ import annotations

from typing import Any

import pytest

from etcd_component.etcd_api.errors import (
    MESSAGES,
    AnswerTimeout,
    ApiError,
    ConnectionLost,
    EtcdError,
    HandshakeFailed,
    LearnerBusy,
    NotALearner,
    Passing,
    PermissionDenied,
    TokenInvalid,
    UnexpectedAnswer,
    UnhealthyCluster,
    Unreachable,
    WrongPassword,
    etcd_error,
    is_transient,
)
from etcd_component.etcd_api.members import (
    Alarm,
    Member,
    Versions,
    find_by_peer_url,
    parse_alarms,
    parse_members,
    parse_status,
    parse_versions,
    voter_urls,
)

# ---- errors


@pytest.mark.parametrize(("text", "kind"), MESSAGES)
def test_each_known_message_of_etcd_has_its_type_of_error(text: str, kind: type[EtcdError]) -> None:
    result = etcd_error(f"etcdserver: {text}")
    assert type(result) is kind
    assert str(result) == f"etcdserver: {text}"


@pytest.mark.parametrize(
    ("message", "kind"),
    [
        # From api/v3rpc/rpctypes/error.go of the supported releases.
        ("etcdserver: can only promote a learner member", NotALearner),
        (
            "etcdserver: can only promote a learner member which is in sync with leader",
            LearnerBusy,
        ),
        ("etcdserver: too many learner members in cluster", LearnerBusy),
        ("etcdserver: unhealthy cluster", UnhealthyCluster),
        (
            "etcdserver: re-configuration failed due to not enough started members",
            UnhealthyCluster,
        ),
        ("etcdserver: request timed out, possibly due to previous leader failure", Passing),
        ("etcdserver: leader changed", Passing),
        ("raft: stopped", Passing),
        (
            "etcdserver: authentication failed, invalid user ID or password",
            WrongPassword,
        ),
        (
            "auth: authentication failed, password was given for no password user",
            WrongPassword,
        ),
        ("etcdserver: permission denied", PermissionDenied),
    ],
)
def test_complete_messages_of_etcd_have_the_right_type_of_error(
    message: str, kind: type[EtcdError]
) -> None:
    assert type(etcd_error(message)) is kind


@pytest.mark.parametrize(
    ("error", "passes"),
    [
        (Unreachable("x"), True),
        (ConnectionLost("x"), True),
        (AnswerTimeout("x"), True),
        (HandshakeFailed("x"), True),
        (TokenInvalid("x"), True),
        (Passing("x"), True),
        (UnexpectedAnswer("x"), False),
        (EtcdError("x"), False),
        (UnhealthyCluster("x"), False),
        (LearnerBusy("x"), False),
        (WrongPassword("x"), False),
    ],
)
def test_only_temporary_errors_are_retried(error: ApiError, passes: bool) -> None:
    assert is_transient(error) is passes


# ---- responses

RECORD = {"ID": "1", "name": "etcd-1", "peerURLs": ["p1"], "clientURLs": ["c1"]}


def test_member_lists_of_the_client_and_the_peer_port_are_parsed() -> None:
    gateway = {"header": {"member_id": "9"}, "members": [RECORD, {"ID": "2", "peerURLs": ["p2"]}]}
    # The list of the peer port has IDs as numbers.
    peer = [{"id": 14841639068965178418, "peerURLs": ["p", "q"], "isLearner": True}]
    assert parse_members(gateway) == (
        Member(1, "etcd-1", ("p1",), ("c1",)),
        Member(2, "", ("p2",), ()),
    )
    assert parse_members(peer) == (Member(14841639068965178418, "", ("p", "q"), (), True),)


@pytest.mark.parametrize(
    "answer",
    [
        {},
        [],
        {"members": []},
        {"members": "x"},
        {"members": [RECORD, {"name": "without an ID", "peerURLs": ["p"]}]},
        {"members": [RECORD, {"ID": "x", "peerURLs": ["p"]}]},
        {"members": [RECORD, {"ID": "2"}]},
        {"members": [RECORD, "x"]},
        None,
        "x",
    ],
)
def test_an_invalid_member_list_is_an_error(answer: Any) -> None:
    with pytest.raises(UnexpectedAnswer, match="cannot be read"):
        parse_members(answer)


def test_members_are_found_by_peer_url_and_by_role() -> None:
    voter, unstarted = parse_members([RECORD, {"ID": "2", "peerURLs": ["p2"], "isLearner": True}])
    assert (voter.label, unstarted.label) == ("etcd-1", "member-2")
    assert (voter.client_url, unstarted.client_url) == ("c1", "")
    assert (voter.is_voter, voter.started, unstarted.is_voter, unstarted.started) == (
        True,
        True,
        False,
        False,
    )
    assert find_by_peer_url([voter, unstarted], ["x", "p2"]) is unstarted
    assert find_by_peer_url([voter, unstarted], ["x"]) is None
    assert voter_urls([voter, unstarted]) == [voter.client_url]
    assert voter_urls([voter, unstarted], ["p1"]) == []
    learner = Member(3, "etcd-3", ("p3",), ("c3",), True)
    assert voter_urls([learner, Member(4, "", ("p4",), ())]) == []


STATUS = {
    "header": {"cluster_id": "7", "member_id": "1"},
    "leader": "2",
    "raftTerm": "3",
    "raftIndex": "40",
    "raftAppliedIndex": "39",
    "dbSize": "20480",
}


def test_the_status_of_a_member_is_parsed() -> None:
    status = parse_status(STATUS)
    assert (status.cluster_id, status.member_id, status.leader) == (7, 1, 2)
    assert (status.term, status.index, status.applied, status.size) == (3, 40, 39, 20480)
    assert (status.errors, status.downgrade_target) == ((), "")
    more = parse_status(
        {
            **STATUS,
            "leader": "",
            "isLearner": True,
            "errors": ["memberID:1 alarm:NOSPACE "],
            "downgradeInfo": {"enabled": True, "targetVersion": "3.5.0"},
        }
    )
    assert more.leader == 0
    assert more.errors == ("memberID:1 alarm:NOSPACE ",)
    assert more.downgrade_target == "3.5.0"


@pytest.mark.parametrize("missing", ["header", "raftAppliedIndex"])
def test_a_status_without_a_required_field_is_an_error(missing: str) -> None:
    answer = {name: value for name, value in STATUS.items() if name != missing}
    with pytest.raises(UnexpectedAnswer, match="the status cannot be read"):
        parse_status(answer)


def test_versions_and_alarms_are_parsed() -> None:
    output = {"etcdserver": "3.6.16", "etcdcluster": "3.6.0", "storage": "3.6.0"}
    assert parse_versions(output) == Versions("3.6.16", "3.6.0", "3.6.0")
    assert parse_versions({"etcdserver": "3.5.35"}) == Versions("3.5.35", "", "")
    nothing: list[Any] = [{}, [], "x", {"etcdserver": ""}]
    for wrong in nothing:
        with pytest.raises(UnexpectedAnswer):
            parse_versions(wrong)
    alarms = {"alarms": [{"memberID": "5", "alarm": "NOSPACE"}, {"alarm": "CORRUPT"}]}
    assert parse_alarms(alarms) == (Alarm(5, "NOSPACE"), Alarm(0, "CORRUPT"))
    assert parse_alarms({}) == ()
    with pytest.raises(UnexpectedAnswer):
        parse_alarms({"alarms": [{"memberID": "5"}]})


def test_voters_with_low_numbers_come_first() -> None:
    members = [Member(99 - n, f"etcd-{n}", (f"peer-{n}",), (f"client-{n}",)) for n in (10, 4, 2)]
    assert voter_urls(members) == ["client-2", "client-4", "client-10"]


@pytest.mark.parametrize("address", ["10.0.0.4:2379", "[fd00::4]:2379", "db.example.com:3379"])
@pytest.mark.parametrize("prefix", ["unixs://", "unixs:///"])
def test_a_hidden_learner_is_read_with_the_url_at_which_it_serves(prefix, address):
    entry = {"ID": "4", "peerURLs": ["https://p:2380"], "clientURLs": [prefix + address]}
    (learner,) = parse_members([entry | {"isLearner": True}])
    assert (learner.client_url, learner.is_hidden) == (f"https://{address}", True)
    assert learner.advertised_urls == (f"unixs://{address}",)


@pytest.mark.parametrize("urls", [[], ["https://a:2379"], ["unixs://a:2379", "https://a:2379"]])
def test_a_member_is_hidden_only_if_all_its_urls_are(urls):
    (member,) = parse_members([{"ID": "4", "peerURLs": ["https://p:2380"], "clientURLs": urls}])
    assert not member.is_hidden
