"""The disaster recovery drill in docs/operations/drill.md works as documented."""

from __future__ import annotations

import subprocess
from pathlib import Path

import pytest

from dev.driver.stack import engine_environment, lab_stack_text
from dev.lab import Lab
from tests import documented
from tests.live.readme import copy_checkout, follow

pytestmark = [pytest.mark.feature("disaster-recovery"), pytest.mark.slow]


def test_disaster_recovery_drill_restores_the_data_of_a_lost_lab(lab: Lab, tmp_path: Path) -> None:
    name, subnet = f"{lab.naming.name[:7]}d", lab.naming.subnet.replace("10.10.", "10.11.")
    checkout = copy_checkout(tmp_path / "checkout")
    file = checkout / "stacks/Pulumi.three.yaml"
    file.write_text(lab_stack_text("three", subnet))
    todo = documented.drill(subnet)
    own = {"ETCD_LAB": f"{name}:{subnet}", "PULUMI_ETCD_LAB": f"/var/lib/etcd-lab/{name}"}
    environment = engine_environment() | own
    try:
        follow(todo, checkout, environment)
    finally:
        subprocess.run(["make", "lab-down"], cwd=checkout, env=environment, check=False)
