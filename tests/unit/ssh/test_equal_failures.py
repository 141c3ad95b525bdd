"""Machines share a message only if nothing but their addresses differs."""

import pytest

from etcd_component.ssh.equal_failures import MachineFailure, host_in, merged

LIKEWISE = [("a, b", " (likewise on 10.0.0.2)")]
APART = [("a", ""), ("b", "")]


@pytest.mark.parametrize(
    ("first", "second", "expected"),
    [
        ("sudo on 10.0.0.1 has refused", "sudo on 10.0.0.1 has refused", [("a, b", "")]),
        ("run `askpass 10.0.0.1` on 10.0.0.1.", "run `askpass 10.0.0.2` on 10.0.0.2.", LIKEWISE),
        ("10.0.0.1: sudo on 10.0.0.1 refused", "10.0.0.2: sudo on 10.0.0.1 refused", LIKEWISE),
        ("10.0.0.1 has the key x", "10.0.0.2 has the key y", APART),
        ("allow 10.0.0.2", "allow 10.0.0.1", APART),
        ("no route to 10.0.0.11", "no route to 10.0.0.21", APART),
    ],
)
def test_failures_are_merged_in_the_words_of_the_first(first, second, expected):
    found = merged(
        [MachineFailure("a", "10.0.0.1", first), MachineFailure("b", "10.0.0.2", second)]
    )
    assert [(each.place, each.likewise) for each in found] == expected
    assert found[0].words == first


def test_only_a_whole_address_is_found():
    assert host_in("on db.example.", ["db", "db.example"]) == "db.example"
    assert not host_in("on db-2", ["db", ""])
