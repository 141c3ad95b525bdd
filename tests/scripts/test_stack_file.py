"""The stack files of the lab are committed with a salt, so that no command changes them."""

from __future__ import annotations

import os
import shutil
import subprocess
from pathlib import Path

import pytest
import yaml

from tests.scripts.conftest import ROOT, put_program


class Checkout:
    """A checkout with the committed stack files and a small program, and a lab that is up."""

    def __init__(self, directory: Path) -> None:
        self.root = directory / "check out"
        self.root.mkdir()
        put_program(
            self.root,
            "import pulumi\npulumi.export('answer', pulumi.Config().get('answer'))\n",
            "stackConfigDir: stacks\n",
        )
        for name in ("scripts", "dev"):
            (self.root / name).symlink_to(ROOT / name)
        shutil.copytree(ROOT / "stacks", self.root / "stacks")
        self.lab = directory / "lab"
        (self.lab / "client").mkdir(parents=True)
        (self.lab / "site.yaml").touch()

    def run(self, stack: str, command: str) -> subprocess.CompletedProcess[str]:
        """Run a command in a shell that `make env` has set up for a stack."""
        return subprocess.run(
            ["sh", "-euc", f'lines=$(scripts/env {stack})\neval "$lines"\n{command}'],
            cwd=self.root,
            env={**os.environ, "PULUMI_ETCD_LAB": str(self.lab)},
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            check=False,
        )

    def pulumi(self, stack: str, *commands: str) -> str:
        done = self.run(stack, "\n".join(f"pulumi --non-interactive {line}" for line in commands))
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout


@pytest.fixture
def checkout(tmp_path: Path, quick_pip: None) -> Checkout:
    if shutil.which("pulumi") is None:
        pytest.skip('needs the engine: run by `make test-scripts`, or after eval "$(make -s env)"')
    return Checkout(tmp_path)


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
