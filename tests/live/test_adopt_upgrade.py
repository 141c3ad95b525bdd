"""Clusters on an earlier 3.5 are upgraded by their adoption, and can go back to it."""

from __future__ import annotations

import json

import pytest
import yaml

from dev.clients.gateway import encoded
from dev.clients.writer import LIGHT, Writer
from dev.lab.releases import ADOPTED
from dev.nodes import foreign
from etcd_component.advice.clients import STRICTER_LOGINS
from etcd_component.etcd_api import minors
from etcd_component.model import releases
from tests.live.runs import words
from tests.live.status import assert_status_is_healthy
from tests.node.adoption import inspect
from tests.support.clusters import debian_etcd
from tests.support.clusters.debian_etcd import Debian

pytestmark = pytest.mark.slow

OLDEST = minors.OLDEST.adoptable_from
DEBIAN, TARGET, NEXT_MINOR = ADOPTED[1], "3.5.35", "3.6.16"
SNAPSHOT = "/var/lib/etcd-node/etcd/before-adoption.db"
_DROP_IN = "/etc/systemd/system/etcd.service.d/fault.conf"
_FAULT = f"""
mkdir -p $(dirname {_DROP_IN})
cat >{_DROP_IN} <<'END'
[Service]
ExecStartPost=+/bin/sh -c '! grep -q /opt/etcd /proc/$MAINPID/cmdline'
END
systemctl daemon-reload
"""
"""Fails our unit only once the new release has joined the others and written to the data."""


@pytest.fixture(autouse=True)
def earlier_releases(nodes):
    for version in ADOPTED:
        nodes.add_release(version)


def versions(former):
    former.await_health()
    return [former.call("maintenance/status", seq=seq)["version"] for seq in former.seqs]


def printed_stack(project, former):
    """A stack with the inventory of `inspect`, but with the 3.5 that the lab serves."""
    done = inspect(former.lab, project.program, *map(former.address, former.seqs))
    assert done.returncode == 0
    config = {"inventory": yaml.safe_load(done.stdout)}
    assert config["inventory"]["etcd"]["vars"]["etcd_version"] == releases.secure("3.5")
    stack = project.stack(config)
    stack.edit(etcd_version=TARGET)
    return stack


def assert_equal_data_after_a_compaction(former):
    """Before 3.5.16, a compaction at a deletion keeps less. Our members compare their hashes."""
    key = {"key": encoded("/deleted")}
    former.call("kv/put", key)
    deletion = former.call("kv/deleterange", key)["header"]["revision"]
    former.call("kv/compaction", {"revision": deletion, "physical": True})
    last = {"revision": former.call("kv/put", key)["header"]["revision"]}
    former.await_health()
    assert len({former.call("maintenance/hashkv", last, seq)["hash"] for seq in former.seqs}) == 1
    assert not former.call("maintenance/alarm", {"action": "GET"}).get("alarms")


def test_the_upgrade_waits_for_an_update_of_patroni(nodes, project):
    former = foreign.pigsty(nodes, 1, version=OLDEST)
    former.add_user("pg-meta", "of the database", "/pg/meta/")
    stack = printed_stack(project, former)

    def preview_with(patroni):
        value = json.dumps({"api_url": "http://127.0.0.1:8008/patroni", "version": patroni})
        former.call("kv/put", {"key": encoded("/pg/meta/members/db"), "value": encoded(value)})
        return stack.preview(check=False)

    refused, passed = preview_with("4.0.7"), preview_with("4.0.8")
    assert (bool(refused.status), passed.status) == (True, 0), refused.text + passed.text
    assert "in scope meta, because Patroni 4.0.7 is too old" in words(refused)
    assert STRICTER_LOGINS.edit not in words(passed)


def test_mixed_releases_are_upgraded_after_a_failure_and_handed_back(nodes, project):
    former = foreign.pigsty(nodes, version=OLDEST)
    former.install_programs(3, DEBIAN)
    former.shell(3, "systemctl restart etcd")
    before, ids = versions(former), former.member_ids()
    lease = {"ID": former.call("lease/grant", {"TTL": 3600})["ID"]}
    stack = printed_stack(project, former)
    stack.set_secret("etcd_ca_key", former.ca_key)
    preview = words(stack.preview())
    assert f"that restart upgrades etcd from {OLDEST} to {TARGET}" in preview
    assert STRICTER_LOGINS.edit in preview

    with Writer(former.client(), LIGHT) as writer:
        former.shell(2, _FAULT)
        failed = words(stack.up(check=False))
        assert "put back under its former unit etcd.service, and serves again" in failed
        assert versions(former) == [TARGET, OLDEST, DEBIAN]
        assert_equal_data_after_a_compaction(former)
        former.shell(1, f"/usr/bin/etcdutl snapshot restore {SNAPSHOT} --data-dir /data/trial")

        former.shell(2, f"rm {_DROP_IN}; systemctl daemon-reload")
        assert "Cluster etcd is adopted" in words(stack.up())
        assert versions(former) == [TARGET] * 3
        assert stack.preview().changed == {}

        for seq in former.seqs:
            assert_equal_data_after_a_compaction(former)
            command = f"etcd-node hand-back --cluster etcd --name etcd-{seq} --yes 2>&1"
            assert f"from etcd {TARGET} to {before[seq - 1]}" in former.shell(seq, command)
    assert writer.lost() == []
    assert versions(former) == [OLDEST, OLDEST, DEBIAN]
    assert_equal_data_after_a_compaction(former)
    assert former.member_ids() == ids
    assert int(former.call("lease/timetolive", lease)["TTL"]) > 0


def test_the_package_of_debian_13_is_upgraded_and_handed_back(nodes, project):
    with debian_etcd.cluster(nodes, "trixie", v2=False):
        former = Debian(nodes).build()
        stack = printed_stack(project, former)
        with Writer(former.client(), LIGHT) as writer:
            assert "Cluster etcd is adopted" in words(stack.up())
            assert versions(former) == [TARGET] * 3
            for seq in former.seqs:
                former.shell(seq, f"etcd-node hand-back --cluster etcd --name etcd-{seq} --yes")
        assert (versions(former), writer.lost()) == ([DEBIAN] * 3, [])


def join_again_as_a_learner(former, seq):
    """Before 3.5.20, the database keeps a promoted member as a learner, and 3.6 believes it."""
    url = f"https://{former.address(seq)}:2380"
    former.shell(seq, f"systemctl stop etcd; rm -r {former.data_dir}/member")
    former.insist("cluster/member/remove", {"ID": former.member_ids()[url]})
    added = former.insist("cluster/member/add", {"peerURLs": [url], "isLearner": True})
    former.options["initial-cluster-state"] = "existing"
    former.run_playbook(seq)
    former.insist("cluster/member/promote", {"ID": added["member"]["ID"]})
    former.await_health()


def test_an_uploaded_release_outlasts_interruptions_and_leads_to_3_6(nodes, project):
    former = foreign.autobase(nodes, version=DEBIAN, unit_directory=foreign.PACKAGED)
    join_again_as_a_learner(former, 3)
    stack, ids = printed_stack(project, former), former.member_ids()
    for install in ("package", "preinstalled"):
        stack.edit(etcd_install=install)
        assert "set etcd_install to archive or upload" in words(stack.up(check=False))
    archive = nodes.home / "archive/v{version}/etcd-v{version}-linux-{arch}.tar.gz"
    stack.edit(etcd_install="upload", etcd_archive_file=str(archive))

    with Writer(former.client(), LIGHT) as writer:
        stack.kill_up_when("etcd-1-member created")
        assert versions(former)[::2] == [TARGET, DEBIAN]
        assert "handed back" in stack.action("destroy", "--yes", "--skip-preview")
        assert versions(former) == [DEBIAN] * 3

        stack.kill_up_when("etcd-1-member created")
        assert f"upgrades etcd from {DEBIAN} to {TARGET}" in words(stack.save_plan())
        assert "Cluster etcd is adopted" in words(stack.up())
        assert versions(former) == [TARGET] * 3

        stack.edit(etcd_version=NEXT_MINOR)
        stack.up()
    assert writer.lost() == []
    assert (versions(former), former.member_ids()) == ([NEXT_MINOR] * 3, ids)
    for seq in former.seqs:
        members = former.call("cluster/member/list", seq=seq)["members"]
        assert [each.get("isLearner", False) for each in members] == [False] * 3
    assert_status_is_healthy(stack)
