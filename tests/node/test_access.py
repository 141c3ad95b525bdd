"""`etcd-node access` enables authentication and changes root's password."""

from __future__ import annotations

import json

import pytest

from tests.node.conftest import Cluster
from tests.node.members import PASSWORD, SHORT_WAITS, VERSION, Members, credentials


@pytest.fixture
def single(cluster: Cluster) -> Members:
    return cluster(1).bootstrap()


def assert_authentication_is_enabled(members: Members) -> None:
    assert (
        members.call(1, "kv/range", {"key": "AA=="})["message"] == "etcdserver: user name is empty"
    )
    assert members.token(1) is not None
    assert members.roles() == {"etcd-1": "voter"}


def test_access_enables_authentication_once(single: Members) -> None:
    assert single.token(1) is None
    assert "authentication enabled" in single.access().stdout
    assert_authentication_is_enabled(single)
    revision = single.call(1, "auth/status", token=single.token(1))["authRevision"]

    assert "authentication is enabled" in single.access().stdout
    assert single.call(1, "auth/status", token=single.token(1))["authRevision"] == revision


STEPS: list[tuple[str, dict[str, str]]] = [
    ("auth/user/add", {"name": "root", "password": "of an earlier run"}),
    ("auth/role/add", {"name": "root"}),
    ("auth/user/grant", {"user": "root", "role": "root"}),
]


@pytest.mark.slow
def test_interrupted_access_setup_is_completed(single: Members) -> None:
    for done in range(1, len(STEPS) + 1):
        for path, body in STEPS[:done]:
            assert "header" in single.call(1, path, body)

        single.access()

        assert_authentication_is_enabled(single)
        assert "header" in single.call(1, "auth/disable", token=single.token(1))
        assert "header" in single.call(1, "auth/user/delete", {"name": "root"})
        assert "header" in single.call(1, "auth/role/delete", {"role": "root"})


@pytest.mark.slow
def test_access_without_quorum_fails(cluster: Cluster) -> None:
    two = cluster(2, waits=SHORT_WAITS).bootstrap()
    two.stop(2)
    refused = two.access(check=False)

    assert refused.returncode == 1
    assert "login as root failed at" in refused.stderr
    assert "Check the quorum" in refused.stderr


NEW = "the \\ one after"


def assert_change_is_refused_while_removals_are_pending(two: Members) -> None:
    two.size = 1
    refused = two.access(1, NEW, PASSWORD, check=False)
    assert "also remove member etcd-2, which needs the previous password" in refused.stderr
    two.size = 2
    # Users and roles that were deleted from the inventory block the change as well.
    login = json.dumps({"name": "gone", "password": "x"})
    two.run(1, "declare", "--user", "gone", "--role", "kept", stdin=f"{credentials()}{login}\n")
    two.call(1, "auth/role/add", {"name": "of nobody"}, two.token(1))
    peers = ("--peers", two.urls([2]))
    both = credentials(NEW, PASSWORD)
    refused = two.run(1, "access", *peers, "--role", "kept", stdin=both, check=False)
    assert "also remove user gone, which needs the previous password" in refused.stderr
    two.call(1, "auth/user/delete", {"name": "gone"}, two.token(1))
    two.call(1, "auth/role/delete", {"role": "kept"}, two.token(1))


def test_root_password_rotation_waits_for_removals_and_accepts_the_previous_password(
    cluster: Cluster,
) -> None:
    two = cluster(2).bootstrap(access=True)
    assert_change_is_refused_while_removals_are_pending(two)
    both = credentials(NEW, PASSWORD)
    two.change(snapshot_count=9000)
    rollout = ("rollout", "--version", VERSION)
    assert "restarted" in two.run(2, *rollout, stdin=both).stdout
    before = two.pids()

    changed = two.access(1, NEW, PASSWORD)
    assert "root's password was changed" in changed.stdout
    assert NEW not in changed.stdout
    again = two.access(1, NEW, PASSWORD)
    assert "root's password is up to date" in again.stdout
    assert two.token(1, NEW)
    former = {"name": "root", "password": PASSWORD}
    assert "invalid user ID" in two.call(2, "auth/authenticate", former)["message"]
    assert two.pids() == before
    assert "restarted" in two.run(1, *rollout, stdin=both).stdout


@pytest.mark.slow
def test_access_with_wrong_root_password_fails(one: Members) -> None:
    refused = one.access(1, "another", check=False)

    assert refused.returncode == 1
    assert "etcd rejects root's password" in refused.stderr
    assert "another" not in refused.stdout + refused.stderr
    assert one.token(1, PASSWORD) is not None


@pytest.mark.slow
def test_interrupted_root_password_rotation_is_completed(one: Members) -> None:
    # As if the previous run was killed right after it changed the password.
    one.call(1, "auth/user/changepw", {"name": "root", "password": NEW}, one.token(1))
    assert "root's password is up to date" in one.access(1, NEW, PASSWORD).stdout
    refused = one.access(1, "another", "and another", check=False)
    assert "both the one in the stack's configuration and the previous one" in refused.stderr
