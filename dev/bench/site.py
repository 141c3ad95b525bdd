"""The environment of a benchmark: a lab, and a stack whose commands are measured."""

import compileall
import json
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from pathlib import Path
from types import MappingProxyType
from typing import Any

import yaml

from dev.bench.process import Failed, Measured, measure
from dev.clients.gateway import Access
from dev.driver.release import with_release
from dev.driver.stack import Project, lab_stack_text
from dev.lab import Lab, LabError, check, disk, postgres
from etcd_component import load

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
    settings: Mapping[str, str] = MappingProxyType({})
    """Settings that `configure` writes beside the inventory."""

    def __init__(self, lab: Lab, directory: Path, release: str = "") -> None:
        """`directory` is empty, and removed after the measurement.

        The stack is run by this checkout's program, or by that of a release or a commit.
        """
        self.lab = lab
        self.directory = directory
        stack = Project.plain(directory / "project", lab).stack({}, name=_STACK)
        self.stack = with_release(stack, release) if release else stack
        # Otherwise the first measured run would compile the copy of the program.
        compileall.compile_dir(self.stack.project.program / "etcd_component", quiet=1)
        self._ca: dict[str, str] = {}

    def forget(self) -> None:
        """Begin with an empty state."""
        self.stack.pulumi("stack", "rm", "--force", "--yes")
        self.stack = self.stack.project.stack({}, name=_STACK)

    def another(self, name: str, release: str = "") -> "Site":
        """A second stack on this lab, with a state of its own."""
        directory = self.directory / name
        directory.mkdir()
        return Site(self.lab, directory, release)

    @contextmanager
    def with_ca(self, certificate: str, key: str) -> Iterator[None]:
        """Meanwhile `configure` writes stacks with this CA, PEM."""
        self.stack.set_secret("etcd_ca_key", key)
        self._ca = {"etcd_ca_cert": certificate}
        try:
            yield
        finally:
            self._ca = {}
            self.stack.pulumi("config", "rm", "etcd:etcd_ca_key")

    def configure(
        self, size: int, hosts: Mapping[int, Mapping[str, Any]] | None = None, **changed: Any
    ) -> dict[str, Any]:
        """Write the project's stack of that size for this lab; return its inventory.

        `hosts` adds hosts by number, or variables of existing ones. Each host is on the node of its
        number.
        """
        stack = yaml.safe_load(lab_stack_text(SIZES[size], self.lab.naming.subnet))
        inventory: dict[str, Any] = stack["config"]["etcd:inventory"]
        for group in inventory.values():
            # The measurements begin with the default release, so that there is one to upgrade to.
            omitted = {"etcd_version", *self.omitted}
            kept = {key: value for key, value in group["vars"].items() if key not in omitted}
            group["vars"] = kept | changed
            for seq, variables in (hosts or {}).items():
                group["hosts"][self.lab.address(seq - 1)] = {"etcd_seq": seq, **variables}
        self.stack.write({"inventory": inventory, **self.settings, **self._ca})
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
        self.stack.write({"inventory": inventory})
        return inventory

    def state_kib(self) -> float:
        """The stack's state, its secrets encrypted, before a backend compresses it."""
        exported = self.stack.pulumi("stack", "export", keep=False).text
        return len(json.dumps(json.loads(exported), separators=(",", ":"))) / 1024

    def pulumi(self, *argv: str) -> Measured:
        """Run and measure `pulumi` on the stack, as a person would run it in the project."""
        return measure(self.stack.started(*argv))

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

    def access(self) -> Access:
        """Root's access to the stack's only cluster."""
        return Access.of(self.directory, self.stack.state().outputs)

    def etcd_version(self) -> str:
        """The release that the configured stack runs."""
        settings = {"inventory": self.configure(1)}
        return load(settings.get, self.stack.project.environment).clusters[0].settings.version

    def started(self) -> list[str]:
        """The process IDs of the members on all nodes: others after a restart."""
        # Only systemd's children: a backup is verified with an etcd of its own.
        members = ("pgrep", "--parent", "1", "--exact", "etcd")
        return [
            f"{node.number}: {self.lab.exec(node.number, *members).stdout.strip()}"
            for node in self.lab.nodes()
            if node.running and disk.selected_system(self.lab.naming, node.number) != postgres.NAME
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
