"""`etcd-cluster inspect` on clusters that other tools have made, without a stack or a project."""

from __future__ import annotations

from pathlib import Path

import pytest
import yaml

from dev.lab import Lab
from dev.nodes import foreign
from etcd_component.observe.existing_etcd import running_etcd
from etcd_component.observe.existing_etcd.adoption import inspect_cluster
from etcd_component.plan.adoption.setting_changes import changes
from etcd_component.plan.checks import CheckStage, run_stages
from etcd_component.remote_agent import command_line
from etcd_component.ssh import client
from tests.node.adoption import NEW, inspect, planned
from tests.unit.helpers.plan.checking import having_seen
from tests.unit.helpers.plan.plans import plan_of, stack_plan_of

pytestmark = pytest.mark.slow

_STATE = (
    "systemctl show -p MainPID etcd; ls -A /etc/etcd /opt /usr/local/sbin /run/etcd-node ~ || :"
)
_PLAIN = (
    "systemd-run -q --unit foreign-plain -p Type=notify -p User=etcd -p RuntimeDirectory=plain"
    " /usr/bin/etcd --data-dir /run/plain/data --listen-peer-urls http://127.0.0.1:2480"
    " --listen-client-urls=http://127.0.0.1:2479 --advertise-client-urls=http://127.0.0.1:2479"
)


def test_a_cluster_of_pigsty_from_the_first_preview_to_its_obstacles(nodes: Lab, tmp_path: Path):
    former = foreign.pigsty(nodes, 2, options={"max-txn-ops": 256})
    former.add_user("pg-main", "its password", "/pg/main/")
    hosts, before = [former.address(1), former.address(2)], former.shell(1, _STATE)

    numbered = {host: {"etcd_seq": seq} for seq, host in enumerate(hosts, 1)}
    (new,) = planned(nodes, {"etcd": {"hosts": numbered}}).clusters
    seen = having_seen(stack_plan_of(NEW, new), other_etcd=running_etcd.observe(plan_of(NEW, new)))
    (warning,) = run_stages(seen, CheckStage.OBSERVED).warnings
    assert f"`etcd-cluster inspect {' '.join(hosts)}`" in warning.remedy
    line, agent = command_line.with_loader(
        ["preflight", "--name", "etcd-1", "--data", "/data/etcd"]
    )
    refusal = client.run_once(new.instances[0].node.login, line, agent, 60)[2]
    assert "no changes were made:\n  - etcd already runs here (etcd.service)" in refusal

    done = inspect(nodes, tmp_path, *hosts, "--ssh-user", "admin")
    assert (done.returncode, done.stderr) == (0, "\nNothing stands in the way of an adoption.\n")
    assert "#   pg-main:\n" in done.stdout
    plan = planned(nodes, yaml.safe_load(done.stdout))
    adopted = inspect_cluster(plan_of(NEW, plan.clusters[0]), plan.checksums)
    cluster, settings = adopted.cluster, adopted.cluster.settings
    assert (settings.adopt, settings.root_password) == (former.cluster_id, foreign.PASSWORD)
    assert [(role.name, role.permissions[0].key) for role in settings.roles] == [
        ("pg-main", "/pg/main/")
    ]
    assert [*changes(adopted.waiting["etcd-1"], cluster, cluster.instances[0])] == [
        "feature-gates CompactHashCheck",
        "feature-gates InitialCorruptCheck",
        "peer-client-cert-auth",
    ]
    assert former.shell(1, _STATE) == before

    (tmp_path / "password").write_text("another\n")
    former.shell(1, _PLAIN)
    done = inspect(nodes, tmp_path, hosts[0], nodes.address(2), "--root-password-file", "password")
    assert done.returncode == 1
    for text in (
        "the client port has no TLS",
        f"{nodes.address(2)}: no etcd runs on this machine",
        f"the inventory lacks etcd-2 at https://{hosts[1]}:2380",
        "root's password is not the one that was given",
    ):
        assert text in done.stderr

    former.shell(1, "systemctl stop foreign-plain")
    former.shell(2, "systemctl stop etcd")
    assert "the member is unhealthy" in inspect(nodes, tmp_path, hosts[0]).stderr


def test_an_environment_file_behind_a_shell_and_logins_by_certificate(nodes: Lab, tmp_path: Path):
    former = foreign.autobase(nodes, 1, version="3.5.35")
    done = inspect(nodes, tmp_path, former.address(1))
    assert done.returncode == 0
    plan = planned(nodes, yaml.safe_load(done.stdout))
    cluster = inspect_cluster(plan_of(NEW, plan.clusters[0]), plan.checksums).cluster
    assert (cluster.settings.version, cluster.settings.auth) == ("3.5.35", False)
    assert cluster.instances[0].cert_names == ("node10",)

    former.etcdctl("user add root:word")
    former.etcdctl("auth enable")
    done = inspect(nodes, tmp_path, former.address(1))
    assert "clients may log in by the name of their certificate" in done.stderr
    assert "root's password is unknown" not in done.stderr
