"""The environment of a benchmark: a lab, a Pulumi state and a stack file."""

import json
import os
import shutil
import subprocess
import sys
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import yaml

from dev import released
from dev.bench.process import Failed, Measured, measure
from dev.lab import Lab, LabError, check
from etcd_component import load

ROOT = Path(__file__).parents[2]
SIZES: Mapping[int, str] = {1: "one", 3: "three", 5: "five"}
"""Sizes that are measured, and the stack files of the project that have them."""

CHANGE: dict[str, Any] = {"etcd_snapshot_count": 20000}
"""A setting with a value that needs a restart of each member."""

_SUBNET = "10.10.15"
_STACK = "bench"
_BOOTED_SECONDS = 30


class Site:
    """The lab, state and configuration of one measurement."""

    omitted: Sequence[str] = ()
    """Variables of the project's stacks that `configure` leaves out."""

    def __init__(self, lab: Lab, directory: Path, program: Path = ROOT) -> None:
        """`directory` is empty, and removed after the measurement."""
        self.program = program
        self.lab = lab
        self.directory = directory
        self._config_file = directory / f"Pulumi.{_STACK}.yaml"
        (directory / "Pulumi.yaml").write_text("name: etcd\nruntime: python\n")
        self.environ = {
            **os.environ,
            "ETCD_SITE": str(lab.site_file),
            "PULUMI_BACKEND_URL": f"file://{directory}/state",
            "PULUMI_CONFIG_PASSPHRASE": "bench",
        }
        self._more: dict[str, Any] = {}
        self.forget()

    def forget(self) -> None:
        """Begin with an empty state."""
        shutil.rmtree(self.directory / "state", ignore_errors=True)
        (self.directory / "state").mkdir()
        self._config_file.unlink(missing_ok=True)
        # Here and not in the project, because it writes a salt into the stack file.
        self._run(["pulumi", "stack", "init", _STACK], self.directory)
        self._salt = yaml.safe_load(self._config_file.read_text())

    def another(self, name: str, release: str = "") -> "Site":
        """A second stack on this lab, run by this checkout's program or by that of a commit."""
        directory = self.directory / name
        directory.mkdir()
        if not release:
            return Site(self.lab, directory)
        program = directory / "program"
        released.unpack(release, program)
        for file in ("pyproject.toml", "uv.lock"):
            shutil.copy(ROOT / file, program)
        (program / ".venv").symlink_to(ROOT / ".venv")
        (program / "stacks").mkdir()
        return Site(self.lab, directory, program)

    @contextmanager
    def with_ca(self, certificate: str, key: str) -> Iterator[None]:
        """Meanwhile `configure` writes stacks with this CA, PEM."""
        file = ("--stack", _STACK, "--config-file", str(self._config_file))
        self._run(["pulumi", "config", "set", "--secret", *file, "etcd:etcd_ca_key"], ROOT, key)
        secret = yaml.safe_load(self._config_file.read_text())["config"]["etcd:etcd_ca_key"]
        self._more = {"etcd:etcd_ca_cert": certificate, "etcd:etcd_ca_key": secret}
        try:
            yield
        finally:
            self._more = {}

    def configure(
        self, size: int, hosts: Mapping[int, Mapping[str, Any]] | None = None, **changed: Any
    ) -> dict[str, Any]:
        """Write the project's stack of that size for this lab; return its inventory.

        `hosts` adds hosts by number, or variables of existing ones. Each host is on the node of its
        number.
        """
        text = (ROOT / "stacks" / f"Pulumi.{SIZES[size]}.yaml").read_text()
        stack = yaml.safe_load(text.replace("10.10.10.", f"{self.lab.naming.subnet}."))
        inventory: dict[str, Any] = stack["config"]["etcd:inventory"]
        for group in inventory.values():
            kept = {key: value for key, value in group["vars"].items() if key not in self.omitted}
            group["vars"] = kept | changed
            for seq, variables in (hosts or {}).items():
                group["hosts"][self.lab.address(seq - 1)] = {"etcd_seq": seq, **variables}
        stack["config"].update(self._more)
        self._write(stack)
        return inventory

    def configure_fleet(
        self,
        numbers: Sequence[int],
        size: int,
        changed: Mapping[int, Mapping[str, Any]] | None = None,
    ) -> dict[str, Any]:
        """Write a stack with the clusters of these numbers, counted from 1, all of one size.

        `changed` has settings by the number of the cluster that has them. Returns the inventory.
        """
        inventory = {
            f"etcd{number}": {
                "hosts": {
                    self.lab.address((number - 1) * size + seq - 1): {"etcd_seq": seq}
                    for seq in range(1, size + 1)
                },
                "vars": {"etcd_cluster": f"etcd{number}", **(changed or {}).get(number, {})},
            }
            for number in numbers
        }
        self._write({"config": {"etcd:inventory": inventory}})
        return inventory

    def _write(self, stack: Mapping[str, Any]) -> None:
        self._config_file.write_text(yaml.safe_dump({**stack, **self._salt}))

    def state_kib(self) -> float:
        """The stack's state, its secrets encrypted, before a backend compresses it."""
        exported = self._run(["pulumi", "stack", "export", "--stack", _STACK], ROOT)
        return len(json.dumps(json.loads(exported), separators=(",", ":"))) / 1024

    def pulumi(self, *argv: str) -> Measured:
        """Run and measure `pulumi` on the stack, as a person would run it in the project."""
        return measure(
            ["pulumi", *argv, "--stack", _STACK, "--config-file", str(self._config_file)],
            environ=self.environ,
            cwd=self.program,
        )

    def command(self, name: str, *argv: str) -> Measured:
        """Run and measure a command of this checkout's `etcd-cluster` on the stack."""
        return measure(
            [sys.executable, "-m", "etcd_component", name, _STACK, *argv],
            environ={**self.environ, "PYTHONPATH": str(ROOT)},
            cwd=self.directory,
        )

    def up(self) -> Measured:
        """`pulumi up`, as `make up` runs it."""
        return self.pulumi("up", "--yes", "--skip-preview")

    def up_without_change(self) -> Measured:
        """`up` with the same settings as before. Raises Failed if it restarts a member."""
        before = self.started()
        run = self.up()
        if self.started() != before:
            raise Failed("an update without a change restarted a member")
        return run

    def outputs(self) -> dict[str, Any]:
        """The stack's outputs, secrets in the clear."""
        argv = ["pulumi", "stack", "output", "--json", "--show-secrets", "--stack", _STACK]
        outputs: dict[str, Any] = json.loads(self._run(argv, ROOT))
        return outputs

    def etcd_version(self) -> str:
        """The release that the configured stack runs."""
        settings = {"inventory": self.configure(1)}
        return load(settings.get, self.environ).clusters[0].settings.version

    def started(self) -> list[str]:
        """The process IDs of the members on all nodes: others after a restart."""
        # Only systemd's children: a backup is verified with an etcd of its own.
        members = ("pgrep", "--parent", "1", "--exact", "etcd")
        return [
            f"{node.number}: {self.lab.exec(node.number, *members).stdout.strip()}"
            for node in self.lab.nodes()
            if node.running
        ]

    def fresh(self, size: int) -> None:
        """Give `size` nodes an empty disk, and wait until they have booted to the end."""
        for node in self.lab.nodes():
            self.lab.kill(node.number)
            self.lab.wipe(node.number)
        self.lab.up(size)
        deadline = time.monotonic() + _BOOTED_SECONDS
        for node in self.lab.nodes():
            state = "starting"
            while node.running and state == "starting" and time.monotonic() < deadline:
                time.sleep(0.2)
                result = self.lab.exec(node.number, "systemctl", "is-system-running", check=False)
                state = result.stdout.strip()

    def _run(self, command: list[str], cwd: Path, stdin: str = "") -> str:
        result = subprocess.run(
            command,
            cwd=cwd,
            env=self.environ,
            input=stdin,
            capture_output=True,
            text=True,
            check=False,
        )
        if result.returncode != 0:
            raise RuntimeError(f"`{' '.join(command)}` failed: {result.stderr.strip()}")
        return result.stdout


@contextmanager
def bench_lab(say: Callable[[str], None]) -> Iterator[Lab]:
    """A lab for one measurement. What a killed run left is removed first.

    `say` receives progress messages. Raises LabError if no lab can run here.
    """
    check.install_packages(say)
    if problems := check.problems():
        raise LabError("\n".join(problems))
    lab = Lab.named("bench", _SUBNET, say)
    lab.down()
    try:
        lab.up(1)
        yield Lab(lab.naming)
    finally:
        lab.down()
