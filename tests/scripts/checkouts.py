"""A checkout in a temporary directory, in which tests run `make` and the scripts."""

from __future__ import annotations

import os
import shutil
import subprocess
from pathlib import Path

import pytest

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
        pytest.skip('needs the engine: run by `dev/test`, or after eval "$(make -s env)"')
    return Checkout(tmp_path)
