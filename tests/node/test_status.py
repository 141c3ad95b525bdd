"""The command `etcd-node status`, and the facts and queries behind `etcd-cluster status`."""

from __future__ import annotations

import base64
import hashlib

import pytest

from dev.waiting import eventually
from etcd_component import render
from etcd_component.etcd_api.connection import dial
from etcd_component.remote_agent import agent_file, command_line
from etcd_component.shared.protocol.facts import Facts
from etcd_component.status.collect.members import query_cluster, query_member
from tests.node.conftest import Cluster
from tests.node.members import PASSWORD, Members, in_parallel
from tests.unit.helpers.agent_calls import facts_in

pytestmark = pytest.mark.slow


def status(members: Members, seq: int = 1) -> str:
    return members.run(seq, "status", check=False).stdout


def test_status_describes_a_healthy_member(three: Members) -> None:
    three.make_leader(2)
    output = status(three)

    assert "instance    etcd-1 of cluster etcd, data in /data/etcd\n" in output
    assert "unit        etcd.service is active (running) since " in output
    assert "version     3.6.16, serving 3.6.16, cluster at 3.6.0\n" in output
    assert "files       are what the running process was started with\n" in output
    assert "certificate valid until " in output
    assert "membership  joined\n" in output
    lines = {line.split()[0]: line for line in output.splitlines() if line.startswith("  etcd-")}
    assert sorted(lines) == ["etcd-1", "etcd-2", "etcd-3"]
    assert f"voter   runs, this one at {three.instance(1).peer_url}" in lines["etcd-1"]
    assert f"leader  runs at {three.instance(2).peer_url}" in lines["etcd-2"]
    assert f"{int(three.member_id(3)):016x}" in lines["etcd-3"]
    assert "quorum      3 of 3 voters up (quorum 2); etcd-2 leads\n" in output
    assert three.run(1, "status").returncode == 0


def test_status_describes_stopped_and_wiped_members(cluster: Cluster) -> None:
    three = cluster(3).bootstrap()
    three.change(snapshot_count=9998)
    in_parallel(three.stop, [2, 3])
    # A leader without followers steps down after its election timeout.
    eventually("there is no leader", lambda: "no leader" in status(three))
    output = status(three)
    assert "files       differ from what runs; `pulumi up` rolls them out\n" in output
    assert f"voter   not-running at {three.instance(2).peer_url}" in output
    assert "leader  " not in output
    assert "quorum      1 of 3 voters up (quorum 2); no leader; away: etcd-2, etcd-3\n" in output
    assert three.run(1, "status", check=False).returncode == 1

    three.shell(2, "systemctl disable -q etcd; rm -rf /data/etcd/member")
    output = status(three, 2)
    assert "unit        etcd.service is inactive (dead); does not start at boot\n" in output
    assert "membership  LOST: /data/etcd no longer contains a member" in output
    assert "members     this one does not answer" in output
    # It still lists its peers.
    assert f"etcd-1 at {three.instance(1).peer_url}: formed" in output


def test_status_fails_on_a_node_without_an_instance(cluster: Cluster) -> None:
    single = cluster(1)
    single.send_program(1)
    refused = single.run(1, "status", check=False)
    assert refused.returncode == 1
    assert "this machine has no instance of cluster etcd" in refused.stderr


def test_status_describes_an_instance_that_has_not_joined(cluster: Cluster) -> None:
    single = cluster(1)
    single.prepare(1)
    assert "membership  not joined; `pulumi up` joins it\n" in status(single)


def facts(members: Members, seq: int) -> Facts:
    return facts_in(members.run(seq, "facts").stdout)


def test_facts_describe_the_installed_files_and_the_members(cluster: Cluster) -> None:
    two = cluster(2).bootstrap(access=True)
    output = facts(two, 1)
    model, instance = two.model, two.instance(1)
    assert output.configuration == output.settings == render.etcd_config(model, instance)
    assert output.unit_file == render.unit(model, instance)
    assert output.program == agent_file.sha256()
    assert output.ca == hashlib.sha256(two.authority.bundle.encode()).hexdigest()
    assert base64.b64decode(output.revoked) == two.authority.crl()
    assert (output.version, output.reported) == (two.version, two.version)
    assert (output.unit, output.stage, output.data) == ("active", "joined", "whole")
    assert all((output.is_enabled, output.is_loaded, output.runs_the_files, output.is_composed))
    assert [member.is_voter for member in output.members] == [True, True]
    assert {member.name for member in output.members} == {"etcd-1", "etcd-2"}
    # If etcd-node is missing on the node, `etcd-cluster status` runs its own copy without a file.
    two.shell(1, "rm /usr/local/sbin/etcd-node")
    result = loaded_facts(two, "--cluster", "etcd")
    assert (result.program, result.stage) == ("", "joined")
    result = loaded_facts(two, "--cluster", "gone", "--data", "/data/etcd")
    assert (result.owner, result.stage, result.data) == ("", "none", "whole")


def loaded_facts(members: Members, *options: str) -> Facts:
    """The facts as `etcd-cluster status` reads them."""
    line, sent = command_line.with_loader(["facts", *options])
    stdin = base64.b64encode(sent).decode()
    return facts_in(members.shell(1, f"base64 -d | {line}", stdin=stdin))


def test_queries_return_the_state_of_each_member_and_the_cluster(cluster: Cluster) -> None:
    three = cluster(3, learners=frozenset({3}))
    three.prepare_all()
    in_parallel(lambda seq: three.join(seq, founders=[1, 2]), [1, 2])
    urls = {seq: three.instance(seq).client_url for seq in three.seqs}

    before_access = query_cluster([(urls[1], dial)], three.tls, ["any password"])
    assert not before_access.rbac
    assert before_access.members is not None
    three.access()
    assert (
        "invalid user ID or password"
        in query_cluster([(urls[1], dial)], three.tls, ["wrong"]).error
    )

    three.join(3)
    answers = {seq: query_member(url, three.tls) for seq, url in urls.items()}
    assert [answers[seq].is_learner for seq in three.seqs] == [False, False, True]
    assert [answers[seq].healthy for seq in (1, 2)] == [True, True]
    assert [seq for seq in three.seqs if answers[seq].is_leader] == [three.leader()]
    for answer in answers.values():
        assert (answer.version, answer.cluster_version) == ("3.6.16", "3.6.0")
        assert answer.index >= answer.applied > 0
        assert answer.quota >= answer.size >= answer.in_use > 0
    listing = query_cluster([(urls[1], dial)], three.tls, [PASSWORD])
    assert listing.rbac
    assert {(member.name, member.id) for member in listing.members or ()} == {
        (f"etcd-{seq}", answers[seq].id) for seq in three.seqs
    }

    three.stop(2)
    eventually("there is no leader", lambda: not query_member(urls[1], three.tls).has_leader)
    running, stopped = query_member(urls[1], three.tls), query_member(urls[2], three.tls)
    assert (running.error, running.healthy) == ("", False)
    assert running.size > 0
    assert stopped.error == "connection refused"
    stranger = Members(three.lab, 3)
    assert "is not trusted" in query_member(urls[1], stranger.tls).error


def test_replaced_etcd_binary_requires_a_restart(one: Members) -> None:
    etcd = f"/opt/etcd/versions/{one.version}/bin/etcd"
    before = one.pid(1)
    # A new file with the same content requires no restart.
    one.shell(1, f"cp {etcd} {etcd}.new && mv {etcd}.new {etcd}")
    assert facts(one, 1).runs_the_files
    one.shell(1, f"cp {etcd} {etcd}.new && echo >>{etcd}.new && mv {etcd}.new {etcd}")
    try:
        assert not facts(one, 1).runs_the_files
        assert "restarted" in one.rollout(1).stdout
        assert one.pid(1) != before
    finally:
        one.shell(1, f"rm -r /opt/etcd/versions/{one.version}")
    assert facts(one, 1).reported == ""
    one.put_binary(1)
    assert "restarted" in one.rollout(1).stdout


def test_edited_etcd_yaml_is_detected_and_restored(one: Members) -> None:
    one.shell(
        1,
        "sed -i 's/^snapshot-count: .*/snapshot-count: 5000/' /etc/etcd/etcd/etcd.yaml"
        " && systemctl restart etcd",
    )
    output = facts(one, 1)
    assert (output.is_composed, output.runs_the_files) == (False, False)
    assert "files       differ from the installed ones: etcd.yaml was changed by hand" in status(
        one
    )
    one.put_config(1)
    output = facts(one, 1)
    assert (output.is_composed, output.runs_the_files) == (True, False)
    assert "restarted" in one.rollout(1, "--repair", "1").stdout
    assert facts(one, 1).runs_the_files


def test_status_describes_all_clusters_of_a_node(cluster: Cluster) -> None:
    single = cluster(1).bootstrap()
    other = Members(
        single.lab, 1, name="other", client_port=2400, peer_port=2401, data_dir="/srv/data"
    )
    other.prepare(1)
    single.shell(1, "mkdir -p /etc/etcd/others /etc/etcd/PKI")
    output = single.lab.exec(single.node(1), render.NODE_PROGRAM, "status", check=False)
    assert output.returncode == 1, "the second instance has not joined"
    assert "instance    etcd-1 of cluster etcd, data in /data/etcd\n" in output.stdout
    assert "\n\ninstance    other-1 of cluster other, data in /srv/data\n" in output.stdout
    assert "other-1" not in single.run(1, "status").stdout
