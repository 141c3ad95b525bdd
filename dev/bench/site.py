"""The environment of a benchmark: a lab, and a stack whose commands are measured."""

import compileall
import json
import os
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any

import yaml

from dev.bench import leftovers, machine
from dev.bench.process import Failed, Measured, measure
from dev.bench.table import Figures
from dev.clients.gateway import Access
from dev.driver.release import with_release
from dev.driver.run import Run
from dev.driver.stack import Project, lab_stack_text
from dev.lab import Lab, LabError, check, disk, postgres
from dev.lab.releases import DEFAULT
from dev.waiting import TimedOut, eventually
from etcd_component.model.login import Transport

SIZE = 3
"""Members of the usual cluster."""

SIZES: Mapping[int, str] = {1: "one", 3: "three", 5: "five"}
"""Sizes that are measured, and the stack files of the project that have them."""

CHANGE: dict[str, Any] = {"etcd_snapshot_count": 20000}
"""A setting with a value that needs a restart of each member."""


_LAB = "bench:10.10.15"
"""The name and the subnet of the lab, unless ETCD_BENCH_LAB has others."""
_STACK = "bench"
_BOOTED_SECONDS = 30


class Site:
    """The lab, state and configuration of one measurement."""

    omitted: Sequence[str] = ()
    """Variables of the project's stacks that `configure` leaves out."""
    transport = Transport.OPENSSH
    first_node = 0
    """The position in the lab of the node on which `configure` puts the first member."""

    def __init__(self, lab: Lab, directory: Path, release: str = "") -> None:
        """`directory` is empty, and removed after the measurement.

        The stack is run by this checkout's program, or by that of a release or a commit.
        """
        self.lab = lab
        self.directory = directory
        self._release = release
        stack = Project.plain(directory / "project", lab).stack({}, name=_STACK)
        self.stack = with_release(stack, release) if release else stack
        package = self.stack.project.program / "etcd_component"
        self.has_openssh = (package / "ssh/launcher.sh").exists()
        self.has_defrag = (package / "agent/defrag").exists()
        # Otherwise the first measured run would compile the copy of the program.
        compileall.compile_dir(package, quiet=1)
        self._ca: dict[str, str] = {}

    def forget(self) -> None:
        """Begin with an empty state."""
        self.stack.pulumi("stack", "rm", "--force", "--yes")
        self.stack = self.stack.project.stack({}, name=_STACK)

    def start_over(self, size: int, **changed: Any) -> None:
        """Begin with an empty state, new machines, and the stack of that size."""
        self.forget()
        self.fresh(size)
        self.configure(size, None, **changed)

    def use_backend(self, environment: Mapping[str, str]) -> None:
        """Begin with an empty state in the backend that these variables name."""
        self.stack.environment = dict(environment)
        self.stack.pulumi("stack", "init", _STACK, "--secrets-provider", "passphrase")

    def another(self, name: str, release: str = "") -> "Site":
        """A second stack on this lab, with a state of its own; by default of the same program."""
        directory = self.directory / name
        directory.mkdir()
        site = Site(self.lab, directory, release or self._release)
        site.transport, site.omitted = self.transport, self.omitted
        return site

    def beside(self, release: str) -> dict[str, "Site"]:
        """Return by name a site of the release, if one is given, and then this one.

        Both must do the same work, so neither uses what the release lacks.
        """
        sites = {release: self.another("released", release)} if release else {}
        sites["this checkout"] = self
        oldest, *_ = sites.values()
        for site in sites.values():
            site.transport = Transport.OPENSSH if oldest.has_openssh else Transport.BUILTIN
            site.omitted = () if oldest.has_defrag else ("etcd_defrag",)
            site.configure(1)
            site.pulumi("preview")  # warms up the caches
        return sites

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

        `hosts` adds hosts by number, or variables of existing ones.
        """
        stack = yaml.safe_load(lab_stack_text(SIZES[size], self.lab.naming.subnet))
        inventory: dict[str, Any] = stack["config"]["etcd:inventory"]
        more = hosts or {}
        for group in inventory.values():
            kept = {key: value for key, value in group["vars"].items() if key not in self.omitted}
            group["vars"] = kept | changed
            group["hosts"] = {
                self.lab.address(self.first_node + seq - 1): {"etcd_seq": seq, **more.get(seq, {})}
                for seq in (*range(1, size + 1), *more)
            }
        self._write(inventory)
        return inventory

    def configure_fleet(
        self,
        numbers: Sequence[int],
        size: int,
        changed: Mapping[int, Mapping[str, Any]] | None = None,
    ) -> None:
        """Write a stack with the clusters of these numbers, counted from 1, all of one size.

        `changed` has settings by the number of the cluster that has them.
        """
        inventory = {
            f"etcd{number}": {
                "hosts": {
                    self.lab.address((number - 1) * size + seq - 1): {"etcd_seq": seq}
                    for seq in range(1, size + 1)
                },
                "vars": {
                    "etcd_cluster": f"etcd{number}",
                    "etcd_version": DEFAULT,
                    **(changed or {}).get(number, {}),
                },
            }
            for number in numbers
        }
        self._write(inventory)

    def _write(self, inventory: Mapping[str, Any]) -> None:
        login = {}
        if self.transport is Transport.OPENSSH:
            # Release 0.7 refuses the absolute path that the lab's site file has.
            key = os.path.relpath(self.lab.private_key, self.stack.project.program)
            login = {"sshTransport": self.transport.value, "sshPrivateKeyFile": key}
        self.stack.write({"inventory": inventory, **login, **self._ca})

    def state_kib(self) -> float:
        """The stack's state, its secrets encrypted, before a backend compresses it."""
        exported = self.stack.pulumi("stack", "export", keep=False).text
        return len(json.dumps(json.loads(exported), separators=(",", ":"))) / 1024

    def settle(self) -> None:
        """End or await what earlier commands have left, as if the next one came much later."""
        leftovers.close_shared_connections(self.lab)
        for number in self._etcd_nodes():
            leftovers.await_timers(self.lab, number)
        os.sync()

    def pulumi(self, *argv: str) -> Measured:
        """Settle, and measure `pulumi` on the stack, as a person would run it in the project."""
        self.settle()
        return measure(self.stack.started(*argv))

    def command(self, name: str, *arguments: str) -> Measured:
        """Settle, and measure a command of `etcd-cluster` on the stack."""
        self.settle()
        return measure(self.stack.started_action(name, last=arguments))

    def start_up(self) -> Run:
        """Start `pulumi up`, as `make up` runs it."""
        return self.stack.started("up", "--yes", "--skip-preview")

    def start_up_with_preview(self) -> Run:
        """Start `pulumi up`, as people type it."""
        return self.stack.started("up", "--yes")

    def up(self) -> Measured:
        """Settle, and measure an update."""
        self.settle()
        return measure(self.start_up())

    def up_with_preview(self) -> Measured:
        """Settle, and measure an update with its preview."""
        self.settle()
        return measure(self.start_up_with_preview())

    def costs_of_up(self, name: str) -> Figures:
        """Return the seconds of an update as `name`, and further figures that begin with that name.

        Whatever runs outside the nodes counts for the control machine, which must be idle.
        """
        self.settle()
        nodes, total = machine.nodes_seconds(self.lab), machine.busy_seconds()
        run = measure(self.start_up())
        total, nodes = machine.busy_seconds() - total, machine.nodes_seconds(self.lab) - nodes
        return {
            name: run.seconds,
            f"{name} nodes": nodes,
            f"{name} control": total - nodes,
            f"{name} written": run.written_mib,
            f"{name} memory": run.peak_mib,
        }

    def prepare(self) -> None:
        """Run an update whose time does not count. Raises Failed."""
        measure(self.start_up())

    @contextmanager
    def restarting(self, count: int) -> Iterator[None]:
        """Raise Failed unless exactly so many members of the lab are restarted meanwhile."""
        before = self._members()
        yield
        if (restarted := len(self._members() - before)) != count:
            raise Failed(f"the update restarted {restarted} members instead of {count}")

    def access(self) -> Access:
        """Root's access to the stack's only cluster."""
        return Access.of(self.directory, self.stack.state().outputs)

    def _members(self) -> set[tuple[int, str]]:
        """The node and the process ID of each member."""
        # Only systemd's children: a backup is verified with an etcd of its own.
        members = ("pgrep", "--parent", "1", "--exact", "etcd")
        return {(number, self.lab.exec(number, *members).stdout) for number in self._etcd_nodes()}

    def _etcd_nodes(self) -> list[int]:
        return [
            node.number
            for node in self.lab.nodes()
            if node.running and disk.selected_system(self.lab.naming, node.number) != postgres.NAME
        ]

    def fresh(self, size: int) -> None:
        """Give `size` nodes an empty disk, and wait until they have booted to the end."""
        leftovers.close_shared_connections(self.lab)
        for node in self.lab.nodes():
            self.lab.kill(node.number)
            self.lab.wipe(node.number)
        self.lab.up(size)

        def is_starting(number: int) -> bool:
            state = self.lab.exec(number, "systemctl", "is-system-running", check=False)
            return state.stdout.strip() == "starting"

        running = [node.number for node in self.lab.nodes() if node.running]
        with suppress(TimedOut):
            eventually(
                "the end of each boot",
                lambda: not any(map(is_starting, running)),
                _BOOTED_SECONDS,
                pause=0.2,
            )


@contextmanager
def bench_lab(say: Callable[[str], None]) -> Iterator[Lab]:
    """A lab for one measurement. What a killed run left is removed first.

    `say` receives progress messages. Raises LabError if no lab can run here.
    """
    check.install_packages(say)
    if problems := check.problems():
        raise LabError("\n".join(problems))
    name, _, subnet = os.environ.get("ETCD_BENCH_LAB", _LAB).partition(":")
    lab = Lab.named(name, subnet, say)
    lab.down()
    try:
        lab.up(1)
        yield Lab(lab.naming)
    finally:
        lab.down()
