"""The disaster recovery drills in drill.md and lab.md work as documented."""

from __future__ import annotations

import base64
import shlex
from pathlib import Path

import pytest
import yaml

from dev.lab import Lab
from dev.nodes.inspection import FIRST, process, shell
from tests.live import checks
from tests.live.conftest import inventory
from tests.live.data import back_up
from tests.live.readme import clone_with_lab, follow
from tests.live.runbooks import in_project
from tests.support.instructions import documented

pytestmark = pytest.mark.slow


def test_disaster_recovery_drill_restores_the_data_of_a_lost_lab(lab: Lab, tmp_path: Path) -> None:
    name, subnet = f"{lab.naming.name[:7]}d", lab.naming.subnet.replace("10.10.", "10.11.")
    with clone_with_lab(tmp_path / "checkout", name, subnet) as environment:
        follow(documented.drill(subnet), tmp_path / "checkout", environment)


def test_a_test_stack_restores_a_copied_backup_and_leaves_production_alone(
    nodes, project, connect, etcdctl
):
    _, copy, edit, restore, _, destroy = documented.drill_on_own_machines()
    clients = {"pg": {"kind": "patroni", "prefix": "/pg/main/"}}
    production = project.running(inventory(nodes, 1, etcd_backup=True, etcd_clients=clients))
    shell(nodes, FIRST, "systemctl stop etcd_backup.timer")
    connect(production)("put", "/app/kept", "yes")
    back_up(nodes)

    def observe():
        return process(nodes, FIRST, "etcd"), shell(nodes, FIRST, "ls -l /var/backups/etcd/*.db")

    before, config = observe(), inventory(nodes, 1, **yaml.safe_load(edit))
    config["inventory"]["etcd"]["hosts"] = {nodes.address(3): {"etcd_seq": 1}}
    drill = project.stack(config)
    saved = shell(nodes, FIRST, shlex.split(copy)[2] + " | base64 -w0")
    (project.program / "drill.db").write_bytes(base64.b64decode(saved))

    def follow_block(block):
        named = block.replace(" drill\n", f" {drill.name}\n")
        return in_project(drill, f"PATH=$PATH:{etcdctl.parent}\n{named}")

    values = {"etcdctl drill": f"etcdctl {drill.name}", "/pg/main/initialize": "/app/kept"}
    with checks.proves("drill-keys", checks.in_project(drill, etcdctl), values):
        follow_block(restore)
    follow_block(destroy)
    assert observe() == before
