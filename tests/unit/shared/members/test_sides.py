"""Which member lists show a split brain."""

from dataclasses import replace

import pytest

from etcd_component.shared.members.sides import Account, find
from tests.unit.agent.fake_etcd import member


def account(text):
    """`1:123` is etcd-1, which lists three voters. With a `*`, it has another cluster ID."""
    own, listed = member(int(text[0])), map(int, text[2:].rstrip("*"))
    return Account(own.name, own.peer_url, 7 + text.count("*"), tuple(map(member, listed)))


@pytest.mark.parametrize(
    ("accounts", "sides"),
    [
        pytest.param("1:123 2:123 3:123", "", id="one cluster"),
        pytest.param("1:1 2:12", "", id="read during a join"),
        pytest.param("1:123 4:1234", "", id="behind, and the others are silent"),
        pytest.param("1:12 2:1", "", id="a new member replays the log"),
        pytest.param("1:13 2:123", "", id="removed"),
        pytest.param("1:123 2:123 3:123 4:12345 5:12345", "", id="two of five removed"),
        pytest.param("1:1 2:123 3:123", "1 23", id="forced"),
        pytest.param("1:1 2:123", "1 2", id="forced, and one is silent"),
        pytest.param("1:1 2:23 3:23", "1 23", id="forced, and removed by the others"),
        pytest.param("1:1 2:2 3:3", "1 2 3", id="all forced"),
        pytest.param("1:123* 2:123 3:123", "1 23", id="restored with the same list"),
        pytest.param("1:* 2:123", "1 2", id="only its cluster ID is known"),
        pytest.param("5:12345 2:12* 3:12345 4:12345 1:12*", "12 345", id="two of five"),
    ],
)
def test_sides(accounts, sides):
    found = find([*map(account, accounts.split())])
    assert ["".join(name[-1] for name in side.names) for side in found] == sides.split()


def test_restores_with_the_same_ids_are_sides():
    twin = replace(account("2:2"), members=(replace(member(1), name="etcd-2"),))
    assert [side.names for side in find([account("1:1"), twin])] == [["etcd-1"], ["etcd-2"]]
