"""Commands affect only the instance and the stack that their options name."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from tests.node.conftest import SUBNET, Cluster
from tests.node.members import OWNER, Members, credentials, in_parallel, killed_at, program
from tests.node.reuse import reused

if TYPE_CHECKING:
    from collections.abc import Callable

    from dev.lab import Lab

OTHER = "f" * 16
ALL = ("--remove-data", "--remove-software")


def commands_as(members: Members, seq: int) -> Callable[..., tuple[int, str]]:
    """Return a function that runs commands on the first node for instance `seq`."""

    def run(subcommand: str, *options: str, stdin: str = "", owner: str = OWNER) -> tuple[int, str]:
        argv = ("--owner", owner, "--name", f"etcd-{seq}", *options)
        done = members.by_hand(1, subcommand, *argv, stdin=stdin)
        return done.returncode, done.stdout + done.stderr

    return run


def files(members: Members) -> str:
    """Without the fence's list of members, which it writes some seconds after a bootstrap."""
    find = "find . -type f ! -name '*members-seen*'"
    return members.shell(1, f"cd /etc/etcd/etcd && {find} | sort | xargs sha256sum")


CHANGES = {
    "binary": ("--version", "3.6.16"),
    "tls": (),
    "config": (),
    "join": ("--rejoin", "7"),
    "rollout": (),
    "remove-member": ("--lost", f"etcd-2=https://{SUBNET}.99:2380"),
    "exporter": (),
}


def test_commands_that_change_refuse_another_instance_or_stack(three: Members) -> None:
    before, processes = files(three), three.pids()
    as_other = commands_as(three, 9)
    for subcommand, options in CHANGES.items():
        code, output = as_other(subcommand, *options, stdin=credentials())
        assert code == 1, subcommand
        assert (
            "this machine holds etcd-1 of cluster etcd, not etcd-9; no changes were made" in output
        )
        assert "restore etcd_seq on its host" in output
        code, output = commands_as(three, 1)(subcommand, *options, stdin=credentials(), owner=OTHER)
        assert code == 1, subcommand
        assert "this machine holds etcd-1 of another stack's cluster etcd, not etcd-1" in output
    for subcommand in ("access", "declare"):
        target = ("--owner", OWNER, "--instance", "etcd-9", "--name", "app")
        done = three.by_hand(1, subcommand, *target, stdin=credentials())
        assert done.returncode == 1, subcommand
        assert "holds etcd-1 of cluster etcd, not etcd-9" in done.stderr
    assert (files(three), three.pids()) == (before, processes)


def test_commands_that_remove_skip_another_instance_or_stack(three: Members) -> None:
    before, processes = files(three), three.pids()
    for seq, owner, holder in (
        (9, OWNER, "etcd-1 of cluster etcd"),
        (1, OTHER, "etcd-1 of another stack's cluster etcd"),
    ):
        for subcommand, options in {
            "leave": (),
            "uninstall": ALL,
            "exporter": ("--remove",),
        }.items():
            run = commands_as(three, seq)
            code, output = run(subcommand, *options, stdin=credentials(), owner=owner)
            assert code == 0, output
            assert f"etcd-{seq} is not on this machine, which holds {holder}" in output
            assert "Nothing was removed" in output
    for subcommand in ("drop-user", "drop-role"):
        target = ("--owner", OWNER, "--instance", "etcd-9", "--name", "app")
        done = three.by_hand(1, subcommand, *target, stdin=credentials())
        assert (done.returncode, "etcd-9 is not on this machine" in done.stdout) == (0, True)
    assert (files(three), three.pids()) == (before, processes)
    assert three.is_healthy()


def test_node_of_a_member_cannot_be_claimed_for_another_instance(three: Members) -> None:
    """etcd_seq of a host was changed in the inventory. The member must stay as it is."""
    before, process = files(three), three.pid(1)
    location = ("--address", three.address(1), "--data", "/data/etcd")
    for subcommand in ("claim", "preflight"):
        code, output = commands_as(three, 4)(subcommand, *location, "--peers", three.urls([2, 3]))
        assert code == 1
        assert "this machine holds etcd-1 of cluster etcd, not etcd-4" in output
        assert "restore etcd_seq on its host" in output
    assert "uninstall" not in output
    assert (files(three), three.pid(1)) == (before, process)
    assert "is claimed" in three.claim(1).stdout


@pytest.mark.slow
def test_manual_uninstall_and_leave_require_confirmation(three: Members) -> None:
    processes = three.pids()
    for options in ((), ("--remove-data",), ("--name", "etcd-1"), ("--yes",)):
        done = three.by_hand(1, "uninstall", *options)
        assert done.returncode == 1
        assert "etcd-1 of cluster etcd" in done.stderr
        assert OWNER in done.stderr
        assert "etcd.service is active" in done.stderr
        assert "/data/etcd" in done.stderr
        assert ("DELETED" in done.stderr) == ("--remove-data" in options)
        option = " --remove-data" if "--remove-data" in options else ""
        line = f"etcd-node uninstall --cluster etcd --name etcd-1{option} --yes"
        assert f"nothing was removed. To confirm: {line}" in done.stderr
    done = three.by_hand(1, "leave", stdin=credentials())
    assert done.returncode == 1
    assert "To confirm: etcd-node leave --cluster etcd --name etcd-1 --yes" in done.stderr
    done = three.by_hand(1, "uninstall", "--name", "etcd-2", "--remove-data", "--yes")
    assert (done.returncode, "not etcd-2; no changes were made" in done.stderr) == (1, True)
    assert three.pids() == processes
    assert three.is_healthy()


# ---- a machine that comes back after its member was stopped or removed


@pytest.mark.slow
def test_node_of_a_stopped_member_cannot_be_claimed_for_another_instance(three: Members) -> None:
    three.stop(3)
    location = ("--address", three.address(3), "--data", "/data/etcd", "--owner", OWNER)
    done = three.by_hand(3, "claim", "--name", "etcd-5", *location, "--peers", three.urls([1, 2]))
    assert done.returncode == 1
    assert "this machine holds etcd-3 of cluster etcd, not etcd-5" in done.stderr
    assert three.shell(3, "ls /data/etcd/member/wal")
    three.shell(3, "systemctl start etcd")
    assert three.is_healthy()


def remove_third_member(members: Members) -> None:
    """Stop the third member and have another one remove it as lost."""
    members.stop(3)
    members.run(1, "remove-member", "--lost", members.urls([3]), stdin=credentials())


@pytest.mark.slow
def test_node_of_a_removed_member_can_be_claimed_for_another_instance(three: Members) -> None:
    remove_third_member(three)
    location = ("--address", three.address(3), "--data", "/data/etcd", "--owner", OWNER)
    claim = ("claim", "--name", "etcd-5", *location)
    # If no peer answers, the message contains the command that frees the node.
    three.shell(3, "rm /etc/etcd/etcd/peers")
    refused = three.by_hand(3, *claim, "--peers", f"etcd-1=https://{SUBNET}.99:2380")
    assert refused.returncode == 1
    assert "etcd-node uninstall --cluster etcd --name etcd-3 --remove-data --yes" in refused.stderr
    assert three.shell(3, "ls /data/etcd/member/wal")
    done = three.by_hand(3, *claim, "--peers", three.urls([1, 2]))
    assert done.returncode == 0, done.stderr
    assert "etcd-3: its cluster has removed it; this machine is free for etcd-5" in done.stdout
    assert "its former data is kept in /data/etcd/member.removed-" in done.stdout
    assert three.shell(3, "ls /data/etcd/member.removed-*/wal")
    assert three.shell(3, "ls /data/etcd/member", check=False) == ""
    assert three.shell(3, "ls /etc/etcd/etcd/membership.yaml", check=False) == ""
    assert SUBNET in three.shell(3, "cat /etc/etcd/etcd/claim")
    assert three.roles() == {"etcd-1": "voter", "etcd-2": "voter"}


# ---- claims and uninstalls of single instances


@pytest.mark.slow
def test_wrong_etcd_seq_can_be_corrected_before_the_join(cluster: Cluster) -> None:
    two = cluster(2)
    two.prepare_all()
    location = ("--address", two.address(1), "--data", "/data/etcd")
    code, output = commands_as(two, 4)("claim", *location)
    assert (code, "etcd-1 claimed this machine but never joined" in output) == (0, True), output
    # Pulumi deletes the former instance last, which must not remove anything.
    for subcommand in ("leave", "uninstall"):
        code, output = commands_as(two, 1)(
            subcommand, *ALL[: subcommand == "uninstall"], stdin=credentials()
        )
        assert (code, "etcd-1 is not on this machine, which holds etcd-4" in output) == (0, True)
    assert two.shell(1, "sed -n s/^name=//p /etc/etcd/etcd/claim") == "etcd-4"


@pytest.mark.slow
def test_uninstall_removes_the_member_only_with_a_claim(cluster: Cluster) -> None:
    single = cluster(1).bootstrap()
    single.shell(1, "rm /etc/etcd/etcd/claim")
    output = single.uninstall(1, *ALL).stdout
    assert "holds etcd-1 of cluster etcd, which no stack has claimed. Nothing was removed" in output
    assert single.roles() == {"etcd-1": "voter"}
    # The node can be claimed again.
    assert "is claimed" in single.claim(1).stdout
    assert single.roles() == {"etcd-1": "voter"}

    done = single.by_hand(1, "uninstall", "--name", "etcd-1", "--remove-data", "--yes")
    assert (done.returncode, "etcd-1 was removed from this machine" in done.stdout) == (0, True), (
        done.stderr
    )
    assert single.shell(1, "ls -d /data /etc/etcd", check=False) == ""


@pytest.mark.parametrize("part", ["data_directory.remove", "uninstall._remove_what_is_shared"])
@pytest.mark.slow
def test_killed_uninstall_is_completed_by_the_next_run(cluster: Cluster, part: str) -> None:
    single = cluster(1).bootstrap()
    single.send_program(1)
    single.send_program(1, program(killed_at(part)))
    assert single.run(1, "uninstall", *ALL, check=False).returncode != 0
    assert single.shell(1, "cat /etc/etcd/etcd/claim")
    single.send_program(1)
    assert "etcd-1 was removed from this machine" in single.uninstall(1, *ALL).stdout
    left = "ls -d /etc/etcd /data /opt/etcd /usr/local/sbin/etcd-node /run/etcd-node"
    assert single.shell(1, left, check=False) == ""


# ---- conflicting claims


@pytest.mark.slow
def test_only_one_of_two_simultaneous_claims_succeeds(cluster: Cluster) -> None:
    single, other = cluster(1), cluster(1, owner=OTHER)
    single.send_program(1)
    done = in_parallel(lambda index: (single, other)[index].claim(1, check=False), [0, 1])
    assert sorted(claim.returncode for claim in done) == [0, 1]
    (refused,) = (claim.stderr for claim in done if claim.returncode)
    assert "belongs to another stack" in refused
    (winner,) = (index for index in (0, 1) if not done[index].returncode)
    owner = single.shell(1, "sed -n s/^owner=//p /etc/etcd/etcd/claim")
    assert owner == (OWNER, OTHER)[winner]


@pytest.fixture
def first(lab: Lab, request: pytest.FixtureRequest) -> Members:
    """An instance that has claimed its node, shared by tests whose claims are refused."""

    def claimed() -> Members:
        members = Members(lab, 1)
        members.send_program(1)
        members.claim(1)
        return members

    return reused(request, claimed)


@pytest.mark.parametrize(
    ("settings", "message"),
    [
        ({"peer_port": 2480, "data_dir": "/srv/other"}, "the port 2379 is claimed by etcd-1"),
        ({"client_port": 2380, "peer_port": 2480, "data_dir": "/srv/other"}, "the port 2380"),
        ({"client_port": 2479, "peer_port": 2480}, "of cluster etcd is /data/etcd, which cannot"),
        (
            {"client_port": 2479, "peer_port": 2480, "data_dir": "/data/etcd/other"},
            "is /data/etcd, which cannot be shared with /data/etcd/other",
        ),
        (
            {"client_port": 2479, "peer_port": 2480, "data_dir": "/data"},
            "is /data/etcd, which cannot be shared with /data.",
        ),
    ],
)
@pytest.mark.slow
def test_claim_is_refused_if_another_claim_has_its_ports_or_directory(
    first: Members, settings: dict[str, object], message: str
) -> None:
    refused = Members(first.lab, 1, "other", **settings).claim(1, check=False)  # type: ignore[arg-type]
    assert refused.returncode == 1
    assert message in refused.stderr
    assert first.shell(1, "ls /etc/etcd") == "etcd"
