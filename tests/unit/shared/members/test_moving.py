"""The peer URLs of members with new addresses."""

from itertools import permutations

import pytest

from etcd_component.etcd_api.members import Member
from etcd_component.shared.members import moving
from etcd_component.shared.members.peer import Peer


def member(seq, host, *, is_learner=False):
    urls = (f"https://{host}:2380",), (f"https://{host}:2379",)
    return Member(seq, f"etcd-{seq}", *urls, is_learner)


def peers(*hosts):
    return [Peer(f"etcd-{seq}", f"https://{host}:2380") for seq, host in enumerate(hosts, 1)]


@pytest.mark.parametrize("hosts", [*permutations("abcx", 3), "xyz"])
def test_updates_never_give_two_members_one_url_and_can_be_interrupted(hosts):
    members = {seq: member(seq, host) for seq, host in enumerate("abc", 1)}
    for _ in range(6):
        for update in moving.list_url_updates([*members.values()], peers(*hosts))[:1]:
            members[update.id] = update
        assert len({each.peer_url for each in members.values()}) == 3
    assert [Peer(each.name, each.peer_url) for each in members.values()] == peers(*hosts)


def test_members_that_stay_are_not_updated():
    (update,) = moving.list_url_updates([member(1, "a"), member(2, "b")], peers("x"))
    assert (update.id, update.peer_urls) == (1, ("https://x:2380",))


@pytest.mark.parametrize(
    ("authority", "url"),
    [
        ("a:2380", "https://b:2380"),
        ("b:2380", "https://[fd00::2]:2380"),
        ("c:2380", "https://c:2380"),
        ("c:22", ""),
        ("elsewhere:2380", ""),
        ("", ""),
    ],
)
def test_the_relay_leads_to_members_only(authority, url):
    assert moving.destination(authority, peers(*"abc"), peers("b", "[fd00::2]")) == url


def test_root_never_logs_in_at_a_former_address():
    members = [member(1, "a"), member(2, "y"), member(3, "c"), member(4, "d", is_learner=True)]
    assert moving.endpoints(members, peers("x", "y")) == ["https://y:2379", "https://c:2379"]
