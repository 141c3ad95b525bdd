"""Adopting members that other tools have installed, and handing them back."""

from __future__ import annotations

import json

import pytest

from dev.authority import Authority
from dev.nodes import foreign
from dev.waiting import eventually
from tests.node.adoption import described, losing_no_write, prepare, switch
from tests.node.members import PASSWORD, Members, credentials, in_parallel, killed_at, program

UNIT = "/etc/systemd/system/etcd.service"
DESTROY = ("--remove-data", "--remove-software")


def killed(members: Members, seq: int, function: str, command: str, *options: str, when="call"):
    """Run a command that is killed at a function."""
    members.send_program(seq, program(killed_at(function, when=when)))
    done = members.run(seq, command, *options, stdin=credentials(), check=False)
    assert (done.returncode != 0, done.stderr) == (True, "")
    members.send_program(seq)


def running(former: foreign.Foreign, seq: int) -> list[str]:
    """The programs of all etcds on a node."""
    return former.shell(
        seq, "for pid in $(pgrep -x etcd); do readlink /proc/$pid/exe; done"
    ).split()


def ours(former: foreign.Foreign) -> list[str]:
    return [f"/opt/etcd/versions/{former.version}/bin/etcd"]


def theirs(former: foreign.Foreign) -> list[str]:
    return [f"{former.programs}/etcd"]


def former_files(former: foreign.Foreign, seq: int) -> str:
    paths = " ".join(former.files(seq))
    return former.shell(seq, f"sha256sum {paths}; stat -c '%n %U:%G %a' {paths} {former.data_dir}")


def power_cycle(former: foreign.Foreign, seq: int) -> None:
    former.lab.kill(former.node(seq))
    former.lab.start(former.node(seq))


@pytest.mark.slow
def test_pigstys_cluster_is_adopted_survives_its_playbook_and_is_handed_back(nodes):
    former = foreign.pigsty(nodes, password=PASSWORD)
    members, ids = described(former), former.member_ids()
    lease = former.call("lease/grant", {"TTL": 3600})["ID"]

    with losing_no_write(former):
        _failed_attempts_leave_the_former_member(members, former)
        _members_switch_one_after_another(members, former)
        _the_former_tools_change_nothing_that_matters(members, former)
        _members_are_handed_back(members, former)

    assert former.member_ids() == ids
    assert int(former.call("lease/timetolive", {"ID": lease})["TTL"]) > 0
    assert "revision" in former.etcdctl("put key value -w json")


def _failed_attempts_leave_the_former_member(members: Members, former: foreign.Foreign):
    pids, before = members.pids(), former_files(former, 1)
    members.send_program(1)
    assert former.cluster_id in members.claim(1, "--adopt", "1234", check=False).stderr
    assert former.shell(1, "stat -c %U /etc/etcd; ls /etc/etcd/etcd || :") == "etcd"
    in_parallel(lambda seq: prepare(members, former, seq), members.seqs)
    assert former.shell(1, "stat -c '%U:%G %a' /etc/etcd") == "root:etcd 750"

    members.put_certificate(1, Authority(also_trusted=former.ca_cert))
    assert "fails with the new certificate" in switch(members, former, 1, check=False).stderr
    members.put_certificate(1)
    assert (members.pids(), former_files(former, 1)) == (pids, before)

    # A member that does not come up is put back.
    members.options = {"heartbeat-interval": 100_000}
    members.put_config(1)
    refusal = switch(members, former, 1, check=False).stderr
    assert "put back under its former unit etcd.service, and serves again" in refusal
    assert (running(former, 1), former_files(former, 1)) == (theirs(former), before)
    members.options = {}
    members.put_config(1)


def _members_switch_one_after_another(members: Members, former: foreign.Foreign):
    pids = members.pids()
    members.make_leader(1)
    said = switch(members, former, 1, "--snapshot").stdout
    assert "before-adoption.db (revision" in said
    assert "took over as leader" in said

    # The run dies with our files in place and the former process running.
    killed(members, 2, "former_unit.start_ours", "join", *members.join_options(2))
    assert members.pid(2) == pids[1]
    switch(members, former, 2)
    assert running(former, 2) == ours(former)

    # Nothing is removed before the adoption has finished.
    assert "adoption has not finished" in members.leave(2, check=False).stderr
    assert "runs under its former unit" in members.run(2, "guard", "--remove").stdout
    assert running(former, 2) == theirs(former)

    for seq in (2, 3):
        switch(members, former, seq)
    for seq in members.seqs:
        assert "allowed-hostname" not in former.shell(seq, "cat /etc/etcd/etcd/etcd.yaml")
        rolled_out = members.rollout(seq)
        assert ("restarted" in rolled_out.stdout, rolled_out.stderr) == (True, "")
        assert "allowed-hostname" in former.shell(seq, "cat /etc/etcd/etcd/etcd.yaml")
    in_parallel(lambda seq: members.run(seq, "pigsty-paths"), members.seqs)
    in_parallel(lambda seq: members.run(seq, "adopted"), members.seqs)
    pid = members.pid(1)
    switch(members, former, 1, "--snapshot")
    assert "no restart" in members.rollout(1).stdout
    assert members.pid(1) == pid
    assert changes(members, 1) == ""


_SMALL_DISK = """set -e
cp -a --sparse=always /data/etcd /data/copy
mount -t tmpfs -o size=8m tmpfs /data/etcd
cp -a --sparse=always /data/copy/. /data/etcd
"""
AGAINST_A_HAND_BACK = {
    "the move has not finished": (
        "echo 192.0.2.1 >/etc/etcd/etcd/moved-from",
        "rm /etc/etcd/etcd/moved-from",
    ),
    "the disk of /data/etcd is full": (
        _SMALL_DISK,
        "umount -l /data/etcd && rm -r /data/copy",
    ),
}
"""The reason of a refusal, with a script that causes it and one that cures it."""


def _members_are_handed_back(members: Members, former: foreign.Foreign):
    assert "To confirm" in members.by_hand(1, "hand-back").stderr
    for reason, (cause, cure) in AGAINST_A_HAND_BACK.items():
        former.shell(1, cause)
        refusal = members.by_hand(1, "hand-back", "--name", "etcd-1", "--yes").stderr
        former.shell(1, cure)
        assert reason in refusal
        assert running(former, 1) == ours(former)
    for seq in members.seqs:
        done = members.by_hand(seq, "hand-back", "--name", f"etcd-{seq}", "--yes")
        assert done.returncode == 0, done.stderr
        # The members that remain would reject the former certificate.
        assert ("server.crt is the file in use" in done.stdout) == (seq != 3)
        assert running(former, seq) == theirs(former)
        assert traces(former, seq) == []
        assert former.shell(seq, "stat -c '%U %a' /etc/etcd") == "etcd 750"


def _the_former_tools_change_nothing_that_matters(members: Members, former: foreign.Foreign):
    former.install_programs(3, "3.5.35")
    former.run_playbook(3)
    former.await_health()
    eventually("the playbook's restart is over", lambda: members.is_active(3))
    assert running(former, 3) == ours(former)
    named = changes(members, 3)
    for change in (f"has replaced {UNIT}", "/etc/etcd writable", "/usr/bin/etcd is etcd 3.5.35"):
        assert change in named

    refusal = members.by_hand(3, "hand-back", "--name", "etcd-3", "--yes").stderr
    assert "Install etcd 3.6 there" in refusal
    former.install_programs(3)

    # What a repair runs.
    members.claim(3)
    members.put_config(3)
    members.run(3, "pigsty-paths")
    assert changes(members, 3) == ""


def changes(members: Members, seq: int) -> str:
    facts = json.loads(members.run(seq, "facts").stdout)
    return "\n".join([*facts["harmful_changes"], *facts["harmless_changes"], *facts["drop_ins"]])


def traces(former: foreign.Foreign, seq: int) -> list[str]:
    """What is left of etcd-node, except its copy of etcd and the snapshot."""
    paths = (
        "/usr/local/sbin/etcd* /etc/etcd/*/claim /etc/etcd/*/*.json /etc/etcd/*/former"
        f" /etc/systemd/system/etcd* /etc/systemd/system/*/etcd* {former.data_dir}/.etcd-node"
    )
    found = former.shell(seq, f"ls -d {paths} 2>/dev/null || :").split()
    return [path for path in found if not path.endswith(f"/{former.unit}")]


def test_one_etcd_runs_at_any_time_if_the_former_unit_has_another_name(nodes):
    former = foreign.autobase(nodes, 1, user="root")
    members, before = described(former, "dcs"), former_files(former, 1)
    former.etcdctl("put key value")
    prepare(members, former, 1)

    killed(members, 1, "former_unit.start_ours", "join", *members.join_options(1))
    power_cycle(former, 1)
    # Ours cannot read root's data yet, and the former unit no longer starts.
    assert former.shell(1, "systemctl is-active etcd || :") == "inactive"
    switch(members, former, 1)
    assert running(former, 1) == ours(former)
    assert members.roles() == {"dcs-1": "voter"}

    pid = members.pid(1)
    former.shell(1, f"rm {UNIT}")
    former.run_playbook()
    eventually("no job is left", lambda: not former.shell(1, "systemctl list-jobs --no-legend"))
    assert (running(former, 1), members.pid(1)) == (ours(former), pid)

    # A destroy of the unfinished adoption, which is interrupted too.
    killed(members, 1, "former_unit._restore_unit", "guard", "--remove", when="return")
    assert running(former, 1) == []
    members.run(1, "guard", "--remove")
    killed(members, 1, "own_files.remove_claim", "uninstall", *DESTROY)
    assert "data stay with etcd.service" in members.uninstall(1, *DESTROY).stdout
    assert (traces(former, 1), former_files(former, 1)) == ([], before)
    assert former.shell(1, "systemctl is-enabled etcd") == "enabled"
    assert running(former, 1) == theirs(former)
    assert former.etcdctl("get key --print-value-only") == "value"
    assert former.shell(1, f"find {former.data_dir} ! -user root") == ""


@pytest.mark.slow
def test_etc_gets_its_former_owner_back_although_claim_and_hand_back_were_killed(nodes):
    former = foreign.pigsty(nodes, 1, password=PASSWORD)
    members = described(former)
    look = "stat -c '%U:%G %a' /etc/etcd /etc/.etcd-node* 2>/dev/null || :"
    before = former.shell(1, look)
    members.send_program(1, program(killed_at("markers.note_adoption")))
    members.claim(1, "--adopt", former.cluster_id, "--version", former.version, check=False)
    assert former.shell(1, "stat -c %U /etc/etcd") == "root"
    prepare(members, former, 1)
    switch(members, former, 1)
    members.run(1, "guard", "--remove")
    killed(members, 1, "own_files.remove_claim", "uninstall", *DESTROY, when="return")
    members.uninstall(1, *DESTROY)
    assert (former.shell(1, look), traces(former, 1)) == (before, [])
    assert running(former, 1) == theirs(former)


@pytest.mark.slow
def test_a_destroy_after_the_adoption_leaves_no_unit_that_could_bootstrap(nodes):
    former = foreign.autobase(nodes, 1, unit_directory=foreign.PACKAGED)
    members = described(former)
    prepare(members, former, 1)
    killed(members, 1, "former_unit.start_ours", "join", *members.join_options(1))
    power_cycle(former, 1)
    former.await_health()
    assert running(former, 1) == ours(former)
    switch(members, former, 1)
    members.rollout(1)
    members.run(1, "adopted")

    # A repair undoes a hand-back that was interrupted.
    confirmed = ("--name", "etcd-1", "--yes")
    killed(members, 1, "uninstall._uninstall_handed_back", "hand-back", *confirmed)
    assert running(former, 1) == theirs(former)
    assert former.shell(1, f"systemctl is-enabled etcd; ls {UNIT} || :") == "enabled"
    members.join(1)
    assert json.loads(members.run(1, "facts").stdout)["adoption"] == "finished"

    # The former unit fails, so the member returns to ours.
    former.shell(1, "echo ETCD_HEARTBEAT_INTERVAL=100000 >>/etc/etcd/etcd.conf")
    refusal = members.by_hand(1, "hand-back", *confirmed).stderr
    assert "It is under the unit of etcd-node again, and serves" in refusal

    former.run_playbook()
    former.await_health()
    members.run(1, "guard", "--remove", "--no-final-snapshot")
    members.uninstall(1, "--remove-data", "--no-final-snapshot")
    assert (running(former, 1), traces(former, 1)) == ([], [])
    assert former.shell(1, f"ls -d {UNIT} {former.data_dir}/member || :") == ""
    assert former.shell(1, "systemctl is-enabled etcd || :") == "disabled"


@pytest.mark.slow
def test_pigstys_playbook_starts_no_other_etcd_on_a_member_that_was_not_adopted(cluster):
    members = cluster(1).bootstrap()
    members.run(1, "pigsty-paths")
    pigsty, pid = foreign.Pigsty(members.lab, 1), members.pid(1)
    pigsty.install_programs(1)
    pigsty.run_playbook()
    eventually("it has restarted", lambda: members.pid(1) != pid and members.is_active(1))
    assert running(pigsty, 1) == ours(pigsty)
    assert members.is_healthy()

    members.shell(1, f"rm -r {UNIT}.d")
    assert "zz-etcd-node-etcd.conf is missing" in changes(members, 1)
