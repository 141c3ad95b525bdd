"""The stack files of the lab are committed with a salt, so that no command changes them."""

from __future__ import annotations

import shutil

import pytest
import yaml

from tests.scripts.checkouts import Checkout, checkout
from tests.scripts.conftest import ROOT

__all__ = ["checkout"]


def test_an_update_of_a_lab_stack_does_not_change_its_file(checkout: Checkout) -> None:
    checkout.pulumi("three", "stack init three", "preview", "up --yes --skip-preview")
    name = "stacks/Pulumi.three.yaml"
    assert (checkout.root / name).read_text() == (ROOT / name).read_text()


@pytest.mark.parametrize("stack", ["one", "three", "five"])
def test_each_stack_file_of_the_lab_has_the_salt_of_the_lab(stack: str) -> None:
    salt = yaml.safe_load((ROOT / f"stacks/Pulumi.{stack}.yaml").read_text())["encryptionsalt"]
    assert f"\nlab_salt={salt}\n" in (ROOT / "scripts/lab.sh").read_text()


def test_a_secret_of_a_lab_stack_can_be_read_in_a_new_lab(checkout: Checkout) -> None:
    checkout.pulumi("three", "stack init three", "config set --secret answer forty-five")
    assert "forty-five" not in (checkout.root / "stacks/Pulumi.three.yaml").read_text()
    shutil.rmtree(checkout.lab / "pulumi")
    shown = checkout.pulumi("three", "stack init three", "config get answer")
    assert shown.splitlines()[-1] == "forty-five"


def test_a_stack_file_outside_the_lab_cannot_have_the_salt_of_the_lab(
    checkout: Checkout,
) -> None:
    copy = checkout.root / "stacks/Pulumi.prod.yaml"
    shutil.copy(checkout.root / "stacks/Pulumi.three.yaml", copy)
    done = checkout.run("prod", "echo ready")
    assert done.returncode != 0
    assert "stacks/Pulumi.prod.yaml has the encryptionsalt of the lab" in done.stderr
    lines = copy.read_text().splitlines(keepends=True)
    copy.write_text("".join(line for line in lines if not line.startswith("encryptionsalt:")))
    assert checkout.run("prod", "echo ready").stdout == "ready\n"
