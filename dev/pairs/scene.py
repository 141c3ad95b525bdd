"""A stack, its machines and a writer: what a cell acts on, and logs of all that it does."""

from __future__ import annotations

import copy
import itertools
import json
import re
import time
from collections.abc import Callable, Collection, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path

import yaml

from dev.clients.writer import PROBING, Writer
from dev.clients.writes import Write
from dev.driver.run import Outcome
from dev.lab import Lab
from dev.nodes import foreign
from dev.pairs import plugin
from dev.pairs.machines import MOVED, SHORT_WAITS, Disks, Machines
from dev.pairs.members import Members
from dev.pairs.points import Point
from dev.waiting import TimedOut, eventually
from dev.walk.damage import number_of
from dev.walk.model import Cluster, Variables
from dev.walk.site import Site
from etcd_component.model import resource_names

_SETTLED = 10
"""Seconds in which members that can serve do so."""
_STARTED = 3
"""Seconds in which an etcd that can start opens its peer port."""


@dataclass
class Story:
    """What has happened to a cluster so far."""

    inventories: list[Cluster]
    """The present one last. Undoing an edit removes it."""
    is_applied: bool = False
    """Whether the last update has succeeded."""
    cluster_id: int = 0
    """From before the half-done operation; 0 if there was no cluster."""
    is_foreign: bool = False
    """Whether another tool has made the cluster."""
    snapshot: Path | None = None
    """What a restore brings back."""
    in_snapshot: frozenset[str] = frozenset()
    has_lost_state: bool = False
    asked_restore: bool = False
    asked_destroy: bool = False
    asked_hand_back: bool = False
    is_destroyed: bool = False
    """Whether the last command was a destroy, and has succeeded."""
    stays_with_former_tool: bool = False
    """Whether that destroy has left a cluster that must serve on."""
    gone: frozenset[int] = frozenset()
    """The machines that can never be started again."""


@dataclass(frozen=True)
class Saved:
    """A cluster, from which cells start."""

    disks: Disks
    story: Story
    writes: tuple[Write, ...]
    passwords: tuple[str, ...]
    former_ca: str
    files: dict[Path, str] = field(repr=False)


class Scene:
    """Runs commands, and logs each with its output."""

    def __init__(self, lab: Lab, directory: Path, first: Cluster) -> None:
        """Wipe the machines. `directory` is empty; `first` is the inventory to begin with."""
        self.site = site = Site(lab, directory)
        self.machines = Machines(lab)
        self.members = Members(self.machines)
        self.writer = Writer(self.members, PROBING)
        self.members.passwords.append(foreign.PASSWORD)
        self.story = Story([first])
        self.log: list[str] = []
        self.before_update: Callable[[], None] | None = None
        """Called once, when the inventory of the next update is written."""
        self._stack, self._saves = site.stack, itertools.count()
        site.addresses |= {each + MOVED: lab.address(each + MOVED) for each in self.machines.all}
        forked = site.project.forked[site.project.program]
        assert forked, "interruptions need the stand-in plugins, and Pulumi has the official ones"
        plugin.install(Path(forked["PULUMI_HOME"]))

    # --- situations

    def save(self) -> Saved:
        """Save the situation. The machines are off afterwards."""
        stack, lab = self._stack, self.site.lab
        running = {
            host.node % MOVED for each in self.story.inventories for host in each.hosts.values()
        }
        disks = self.machines.save(lab.home / "situations" / str(next(self._saves)), running)
        return Saved(
            disks,
            copy.deepcopy(self.story),
            tuple(self.writer.acknowledged),
            tuple(self.members.passwords),
            self.site.former_ca,
            {file: file.read_text() for file in (stack.file, stack.state_file)},
        )

    def put_back(self, saved: Saved) -> None:
        """Boot the machines of a situation."""
        self.note("the machines boot from saved disks")
        self.members.log_out()
        self.machines.put_back(saved.disks)
        self.story = copy.deepcopy(saved.story)
        self.writer.acknowledged[:] = saved.writes
        self.members.passwords[:] = saved.passwords
        self.site.stack, self.site.former_ca = self._stack, saved.former_ca
        self._stack.environment.clear()
        self.before_update = None
        for file, text in saved.files.items():
            file.write_text(text)

    def settle(self, without: Collection[int] = ()) -> dict[int, int]:
        """Wait until each etcd that runs serves, or cannot be expected to; `Members.serving`."""
        begun = time.monotonic()
        enabled = "etc/systemd/system/multi-user.target.wants/etcd.service"
        expected = {
            each
            for each in self.machines.running
            if each not in without and (self.machines.root(each) / enabled).is_symlink()
        }

        def is_settled(serving: dict[int, int]) -> bool:
            nonlocal expected
            if expected <= serving.keys():
                return True
            if time.monotonic() - begun <= _STARTED:
                return False
            expected = {*filter(self.machines.runs_etcd, expected)}
            return len(expected) == 1

        try:
            return eventually(
                "each etcd serves", self.members.serving, _SETTLED, accept=is_settled, pause=0.3
            )
        except TimedOut as timeout:
            return dict(timeout.last)

    @contextmanager
    def writing(self) -> Iterator[None]:
        """Meanwhile the writer goes from machine to machine, and nothing else may use it."""
        try:
            with self.writer:
                yield
        finally:
            self.members.log_out()

    # --- the inventory

    @property
    def cluster(self) -> Cluster:
        """The present inventory."""
        return self.story.inventories[-1]

    def edit(self, cluster: Cluster) -> None:
        """Change the inventory. New hosts are booted, and moved ones get their address."""
        added = (
            host.node % MOVED for seq, host in cluster.hosts.items() if seq > self.cluster.last
        )
        self.machines.start(added)
        self.story.inventories.append(cluster)
        self._follow()

    def undo(self) -> None:
        """Undo the last edit, and the move of a machine with it."""
        self.story.inventories.pop()
        self._follow()

    def _follow(self) -> None:
        hosts = self.cluster.hosts.values()
        self.machines.move(host.node - MOVED for host in hosts if host.node >= MOVED)
        self.story.is_applied = False

    # --- commands

    def note(self, title: str, text: str = "") -> None:
        """Add an entry to the log."""
        self.log.append(f"=== {time.strftime('%H:%M:%S')} {title}\n{text.rstrip()}".rstrip())

    def logged(self, command: str, outcome: Outcome) -> Outcome:
        """Log a command that has run."""
        self.note(f"$ {command}: exit {outcome.status}", outcome.text)
        return outcome

    def preview(self, *options: str) -> Outcome:
        """`pulumi preview`."""
        outcome = self.site.stack.pulumi("preview", *options, check=False)
        return self.logged(" ".join(["pulumi preview", *options]), outcome)

    def up(self, stop: Point | None = None) -> Outcome:
        """`pulumi up` with the present inventory; with `stop`, it fails there."""
        self.site.write(self.cluster)
        inventory = self.site.stack.config["inventory"]["etcd"]
        self.note("inventory", yaml.safe_dump(inventory, default_flow_style=None, width=200))
        if before := self.before_update:
            self.before_update = None
            before()
        with self._stopping(stop):
            outcome = self.site.stack.pulumi("up", "--yes", "--skip-preview", check=False)
        self.story.is_applied, self.story.is_destroyed = not outcome.status, False
        self._learn_passwords()
        return self.logged("pulumi up", outcome)

    def up_with_each(self, edits: Sequence[Variables], stop: Point | None) -> Outcome:
        """An update for each edit, until one fails; with `stop`, the last one fails there."""
        for number, edit in enumerate(edits, start=1):
            self.edit(self.cluster.using(**edit))
            outcome = self.up(stop if number == len(edits) else None)
            if outcome.status:
                break
        return outcome

    def destroy(self, *options: str, stop: Point | None = None) -> Outcome:
        """`etcd-cluster destroy`; with `stop`, it fails there."""
        with self._stopping(stop):
            outcome = self.command("destroy", "--yes", "--skip-preview", *options)
        story = self.story
        story.is_applied, story.is_destroyed = False, not outcome.status
        if "handed back, and keep" in " ".join(outcome.text.split()):
            story.stays_with_former_tool = True
        story.asked_destroy |= not story.stays_with_former_tool
        # A machine that was skipped may be on, at another address.
        for line, seq in re.findall(r"(etcd-node uninstall .*--name etcd-(\d+) .*)", outcome.text):
            if not outcome.status and self.machine_of(int(seq)) in self.machines.running:
                self.shell(int(seq), line)
        return outcome

    def command(self, *argv: str) -> Outcome:
        """Another command of `etcd-cluster`."""
        return self.logged(f"etcd-cluster {' '.join(argv)}", self.site.stack.attempt(*argv))

    def status(self) -> Outcome:
        """`etcd-cluster status --json`. The log gets verdict, findings and Fix only."""
        # The commands of the Fix name the stack unless it is the selected one.
        self.site.stack.environment["PULUMI_STACK"] = self.site.stack.name
        outcome = self.site.stack.status("--json")
        text = outcome.text
        if text.startswith("{"):
            text = "\n".join(
                f"{each['verdict']}\n"
                + "\n".join(map(json.dumps, [*each["findings"], each["fix"]]))
                for cluster in json.loads(text).get("clusters", ())
                for each in filter(None, (cluster, cluster.get("postgres")))
            )
        self.note(f"$ etcd-cluster status --json: exit {outcome.status}", text or outcome.text)
        return outcome

    def shell(self, seq: int, script: str) -> Outcome:
        """Run a script as root on the machine of an instance."""
        return self.shell_on(self.machine_of(seq), script)

    def shell_on(self, position: int, script: str) -> Outcome:
        """Run a script as root on a machine."""
        number = number_of(position)
        done = self.site.lab.exec(number, "env", SHORT_WAITS, "sh", "-c", script, check=False)
        return self.logged(
            f"{script} (node{number})", Outcome(done.returncode, done.stdout + done.stderr)
        )

    @staticmethod
    def machine_of(seq: int) -> int:
        """The position of an instance's machine: no cell uses a machine for two instances."""
        return seq - 1

    def machine_at(self, address: str) -> int:
        """The position of the machine with this address."""
        return next(each for each in self.machines.all if self.machines.address(each) == address)

    @contextmanager
    def _stopping(self, stop: Point | None) -> Iterator[None]:
        environment = self.site.stack.environment
        environment[plugin.STOP] = f"{stop.when} {stop.step}" if stop else ""
        try:
            yield
        finally:
            del environment[plugin.STOP]

    def _learn_passwords(self) -> None:
        state = self.site.stack.state()
        for generation in (1, 2):
            stash = state.stashed(resource_names.root_password("etcd", generation))
            password = stash and stash["password"]
            if password and password not in self.members.passwords:
                self.members.passwords.append(password)
