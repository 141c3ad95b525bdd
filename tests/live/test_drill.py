"""The disaster recovery drill in docs/operations/drill.md works as documented."""

from __future__ import annotations

from pathlib import Path

import pytest

from dev.lab import Lab
from tests.live.readme import clone_with_lab, follow
from tests.support.instructions import documented

pytestmark = [pytest.mark.feature("disaster-recovery"), pytest.mark.slow]


def test_disaster_recovery_drill_restores_the_data_of_a_lost_lab(lab: Lab, tmp_path: Path) -> None:
    name, subnet = f"{lab.naming.name[:7]}d", lab.naming.subnet.replace("10.10.", "10.11.")
    with clone_with_lab(tmp_path / "checkout", name, subnet) as environment:
        follow(documented.drill(subnet), tmp_path / "checkout", environment)
