"""Changes are refused if a full disk or an unreadable member list prevents their health check."""

from __future__ import annotations

import re
from collections.abc import Iterator
from contextlib import contextmanager

import pytest

from dev import elections
from dev.clients.writer import Writer
from dev.lab.errors import LabError
from tests.node.members import SHORT_WAITS, Members, change, program

pytestmark = pytest.mark.slow


@contextmanager
def full(members: Members, seq: int, *directories: str) -> Iterator[None]:
    """Make these directories of a node full; their files stay."""
    for directory in directories:
        # Mount a small tmpfs with copies of the files over the directory, and fill it.
        members.shell(
            seq,
            f"""set -e; mkdir -p {directory}; copy=$(mktemp -d /var/lib/copy.XXXXXX)
            cp -a {directory}/. "$copy"; mount -t tmpfs -o size=1m tmpfs {directory}
            chmod --reference="$copy" {directory}
            cp -a "$copy"/. {directory}; rm -rf "$copy"
            cat /dev/zero >{directory}/.full 2>/dev/null || true""",
        )
        assert members.shell(seq, f"echo more >{directory}/more && echo room", check=False) == ""
        members.shell(seq, f"rm -f {directory}/more")
    try:
        yield
    finally:
        for directory in directories:
            members.shell(seq, f"umount -l {directory}")


FULL = ("/run/etcd-node", "/tmp")


def test_rollout_with_a_full_run_directory_keeps_the_quorum(three: Members) -> None:
    """One member is down, so the quorum needs the other two."""
    three.stop(3)
    three.waits = SHORT_WAITS
    change(three)
    three.stop(3)
    before = three.pid(1)
    with full(three, 1, *FULL), Writer(three.client(1, 2)) as writer:
        refused = three.rollout(1, check=False)
    assert refused.returncode == 1
    assert "etcd-1 is not restarted" in refused.stderr
    assert three.pid(1) == before
    assert not writer.lost()
    assert writer.longest_gap() < elections.timeout() / 1000
    refused = three.rollout(1, check=False)
    assert "etcd-3 at https://" in refused.stderr
    assert "does not answer" in refused.stderr
    assert three.pid(1) == before
    three.shell(3, "systemctl start etcd")
    assert "restarted" in three.rollout(1).stdout


def test_rollout_is_refused_if_the_start_cannot_be_recorded(three: Members) -> None:
    """All members are healthy, but the record of a start cannot be written."""
    three.waits = SHORT_WAITS
    change(three)
    before = three.pid(1)
    with full(three, 1, *FULL):
        refused = three.rollout(1, check=False)
        assert refused.returncode == 1
        assert "/run/etcd-node" in refused.stderr
        assert three.pid(1) == before
    assert "restarted" in three.rollout(1).stdout


MEMBER_LISTS = {
    "an empty list": "real([])",
    "a member without an ID": (
        """real([*(answer["members"] if "members" in answer else answer), {}])"""
    ),
}
_PATCH_MEMBER_LIST = """\
from etcd_component.etcd_api import members
real = members.parse_members
members.parse_members = lambda answer: {}
"""


@pytest.mark.parametrize("case", MEMBER_LISTS)
def test_unreadable_member_list_blocks_rollout_leave_and_removal(three: Members, case: str) -> None:
    change(three)
    before = three.pids()
    try:
        three.waits = SHORT_WAITS
        three.send_program(1, program(_PATCH_MEMBER_LIST.format(MEMBER_LISTS[case])))
        for refused in (
            three.rollout(1, check=False),
            three.leave(1, check=False),
            three.run(
                1,
                "remove-member",
                "--lost",
                f"etcd-3={three.instance(3).peer_url}",
                stdin='{"name":"root","password":"x"}\n',
                check=False,
            ),
        ):
            assert refused.returncode == 1, (refused.args, refused.stdout)
        assert three.pids() == before
        assert len(three.roles(2)) == 3
    finally:
        three.send_program(1)
    # With its first settings, the cluster is passed on to the next case.
    three.options = {}
    three.change()


def test_full_disk_keeps_the_installed_configuration_and_certificates(three: Members) -> None:
    before = three.shell(
        1, "sha256sum /etc/etcd/etcd/*.yaml /etc/etcd/etcd/pki/*; ls /etc/etcd/etcd"
    )
    with full(three, 1, "/etc/etcd"):
        three.options = {**three.options, "snapshot-count": 8123}
        refused = three.put_config(1, check=False)
        assert refused.returncode == 1
        message = "cannot be written (No space left on device); its previous content was kept"
        assert message in refused.stderr
        with pytest.raises(LabError, match=re.escape(message)):
            three.put_certificate(1)
        after = three.shell(
            1, "sha256sum /etc/etcd/etcd/*.yaml /etc/etcd/etcd/pki/*; ls /etc/etcd/etcd"
        )
        assert after == before
    assert three.status(1)["leader"]
    three.put_config(1)


def test_start_that_cannot_be_recorded_deletes_the_old_record(three: Members) -> None:
    three.shell(1, "test -s /run/etcd-node/etcd.started")
    three.shell(1, "(trap '' XFSZ; ulimit -f 0; ! etcd-node stamp 2>/dev/null)")
    assert three.shell(1, "ls /run/etcd-node/*started*", check=False) == ""
    three.shell(1, "etcd-node stamp")


def test_no_member_is_removed_without_its_peers_or_with_a_full_run_directory(
    three: Members,
) -> None:
    three.waits = SHORT_WAITS
    three.stop(3)
    three.shell(3, "rm -f /etc/etcd/etcd/peers")
    refused = three.leave(3, check=False)
    assert refused.returncode == 1
    assert "/etc/etcd/etcd/peers, the list of the other members, is missing" in refused.stderr
    assert three.shell(3, "cat /etc/etcd/etcd/membership.yaml")
    assert len(three.roles(1)) == 3

    with full(three, 1, *FULL):
        refused = three.leave(1, check=False)
        assert refused.returncode == 1
        assert "2 of the 2 remaining voters must be healthy, but only 1 are" in refused.stderr
        assert three.is_active(1)
        assert len(three.roles(1)) == 3
    # While two of three members are down, no member can be removed.
    three.stop(2)
    with full(three, 1, *FULL):
        lost = f"etcd-3={three.instance(3).peer_url}"
        options = ["--lost", lost, "--peers", three.urls([2, 3])]
        refused = three.run(
            1, "remove-member", *options, stdin='{"name":"root","password":"x"}\n', check=False
        )
        assert refused.returncode == 1
