"""Runs cells: boots a saved cluster, interrupts an operation, takes the next step, and checks."""

from __future__ import annotations

import shutil
import time
import traceback
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from dataclasses import replace
from functools import partial
from pathlib import Path

from dev.driver.run import Outcome
from dev.lab import Lab, LabError
from dev.nodes import foreign
from dev.nodes.inspection import process
from dev.pairs import cert_logins, faults, history, operations, previews, troubles
from dev.pairs.cells import Cell, Fault, Origin
from dev.pairs.on_call import OnCall
from dev.pairs.operations import FIRST, OPERATIONS, SIZE, VERSION
from dev.pairs.plugin import STOPPED
from dev.pairs.previews import Look
from dev.pairs.results import HARNESS, Result
from dev.pairs.scene import Saved, Scene
from dev.walk import invariants, remains
from dev.walk.damage import number_of
from dev.walk.invariants import Violation, require, require_soon
from dev.walk.model import Variables
from etcd_component.etcd_api.errors import ApiError
from etcd_component.shared.operations.operations import Operation

_CREATED_WITH: dict[Origin, Variables] = {
    Origin.PREPARED: cert_logins.PREPARED,
    Origin.LOGINS: cert_logins.ALLOWED,
}


class Runner:
    """Has a lab to itself, from construction to `close`."""

    def __init__(self, lab: Lab, directory: Path, logs: Path) -> None:
        """`directory` is empty. Each cell gets a directory of its name in `logs`."""
        self._scene = Scene(lab, directory, FIRST)
        self._logs = logs
        self._saved: dict[str, tuple[Saved, list[str]]] = {"blank": (self._scene.save(), [])}
        """The clusters from which cells start, and the logs of their making."""

    def run(self, cell: Cell) -> Result:
        """Run a cell. Whatever goes wrong in it is part of the result."""
        scene, begun = self._scene, time.monotonic()
        fault = faults.Injected(scene)
        on_call, violations = OnCall(scene, fault), []
        try:
            self._interrupt(cell)
            with scene.writing(), self._troubled(cell, fault):
                outcome, untruths = self._take_next_step(cell)
                violations += [Violation(previews.TRUTH, each) for each in untruths]
                troubles.correct_clock(scene)
                fault.after_next_step()
                on_call.follow(outcome)
            self._check_end()
        except Violation as violation:
            violations.append(violation)
        except (AssertionError, ApiError, LabError, LookupError, OSError, ValueError) as error:
            scene.note("error", traceback.format_exc())
            violations.append(Violation(HARNESS, f"{type(error).__name__}: {error}"))
        try:
            may_be_replaced = scene.story.asked_restore or scene.story.asked_destroy
            history.require_one_cluster(scene.writer.acknowledged, may_be_replaced=may_be_replaced)
        except Violation as violation:
            violations.append(violation)
        self._keep_logs(cell, violations)
        return Result(
            str(cell),
            tuple(each.invariant for each in violations),
            " | ".join(" ".join(str(each).split())[:800] for each in violations),
            on_call.rounds,
            round(time.monotonic() - begun),
        )

    def close(self) -> None:
        """Turn the machines off, and delete the saved disks."""
        self._scene.machines.close()
        for saved, _ in self._saved.values():
            saved.disks.delete()

    # --- situations

    def _ensure(self, key: str, make: Callable[[], None] | None) -> tuple[Saved, list[str]]:
        if key not in self._saved:
            assert make
            make()
            self._saved[key] = self._scene.save(), [*self._scene.log]
        return self._saved[key]

    def _boot(self, key: str, make: Callable[[], None] | None = None) -> None:
        """Start from a saved cluster, which `make` makes the first time."""
        scene = self._scene
        saved, log = self._ensure(key, make)
        scene.log = [*log]
        scene.put_back(saved)
        scene.settle()

    def _interrupt(self, cell: Cell) -> None:
        scene, create = self._scene, partial(self._create, cell.origin)
        if cell.half_done is Operation.CREATE:
            created = self._ensure(cell.origin, create)[0]
            self._boot("blank")
            scene.story.inventories = [*created.story.inventories]
            scene.story.snapshot = created.story.snapshot
        elif cell.half_done is Operation.ADOPTION:
            self._boot("foreign", self._build_foreign)
        elif cell.origin is Origin.ADOPTED:
            self._boot("adopted", self._adopt)
        else:
            self._boot(cell.origin, create)
        with scene.writing():
            outcome = OPERATIONS[cell.half_done](scene, cell.point)
        assert STOPPED in outcome.text, f"{cell.half_done.value} has not reached {cell.point}"
        scene.settle()

    @contextmanager
    def _troubled(self, cell: Cell, fault: faults.Injected) -> Iterator[None]:
        """A fault must not outlast its cell: the saved disks do not reset the network."""
        if cell.trouble:
            self._scene.note(f"trouble: {cell.trouble.value}")
        if isinstance(cell.trouble, Fault):
            fault.begin(faults.KINDS[cell.trouble])
        elif cell.trouble:
            troubles.TROUBLES[cell.trouble](self._scene)
        try:
            yield
        finally:
            fault.cure()

    def _create(self, origin: Origin) -> None:
        scene = self._scene
        self._boot("blank")
        scene.story.inventories = [FIRST.using(**_CREATED_WITH.get(origin, {}))]
        assert not scene.up().status, "the cluster was not created"
        scene.site.log_in()
        self._take_snapshot(origin)

    def _build_foreign(self) -> None:
        scene, site = self._scene, self._scene.site
        self._boot("blank")
        options = {"quota-backend-bytes": troubles.QUOTA * 2**20}
        former = foreign.pigsty(site.lab, SIZE, version=VERSION, options=options)
        certificate, key = former.client_pair
        site.log_in_as(
            {"endpoints": [f"{former.address(1)}:2379"], "user": "root"}
            | {"password": former.password, "ca": former.ca_cert, "cert": certificate, "key": key}
        )
        site.former_ca = former.ca_cert
        site.stack.set_secret("etcd_ca_key", former.ca_key)
        scene.story.inventories = [FIRST.using(etcd_adopt=former.cluster_id, etcd_safeguard=False)]
        scene.story.is_foreign = True
        self._take_snapshot("foreign")

    def _adopt(self) -> None:
        scene = self._scene
        self._boot("foreign", self._build_foreign)
        assert not scene.up().status, "the cluster was not adopted"
        scene.story.inventories = [FIRST]

    def _take_snapshot(self, name: str) -> None:
        scene = self._scene
        for position in range(SIZE):
            scene.writer.write(scene.members.on[position])
        scene.story.cluster_id = scene.writer.acknowledged[-1].cluster
        scene.story.in_snapshot = frozenset(write.key for write in scene.writer.acknowledged)
        scene.story.snapshot = scene.site.save_snapshot(f"{name}.db")

    # --- the next step

    def _take_next_step(self, cell: Cell) -> tuple[Outcome, list[str]]:
        """Returns its outcome, and what the preview of its update has got wrong."""
        scene, seen = self._scene, []
        scene.before_update = lambda: seen.append((scene.preview(), self._look()))
        scene.note(f"next step: {cell.then.value}")
        outcome = operations.take_next_step(scene, cell.half_done, cell.then)
        scene.before_update = None
        if not seen or cell.then is Operation.HAND_BACK:
            return outcome, []
        preview, before = seen[0]
        untruths = [*previews.about_refusal(preview, outcome, has_trouble=bool(cell.trouble))]
        if not outcome.status and (after := self._look()):
            known = before or replace(after, processes={})
            untruths += previews.left_out(preview.text, known, after)
            untruths += previews.made_up(preview.text, known, after, scene.story.cluster_id)
        return outcome, untruths

    def _look(self) -> Look | None:
        scene = self._scene
        if not (serving := scene.members.serving()):
            return None
        position = min(serving)
        processes = {
            f"etcd-{each + 1}": process(scene.site.lab, number_of(each)) for each in serving
        }
        return Look(serving[position], frozenset(scene.members.names(position)), processes)

    # --- the end

    def _check_end(self) -> None:
        """Raises Violation."""
        scene, site, story = self._scene, self._scene.site, self._scene.story
        troubles.free_disks(scene)
        if not story.is_destroyed:
            site.log_in()
            require_soon(lambda: invariants.is_healthy(site), 20)
            require_soon(lambda: invariants.members_are(site, scene.cluster), 5)
            self._check_data(map(scene.machine_of, scene.cluster.members))
            cert_logins.check(scene)
            if not previews.is_empty(preview := scene.preview()):
                raise Violation("empty preview", preview.text)
        elif story.stays_with_former_tool:
            members = {*map(scene.machine_of, scene.cluster.members)}
            self._check_data(members.intersection(scene.machines.running))
        elif not story.is_foreign:
            for position in scene.machines.running:
                remains.leaves_no_trace(site, position, data_kept=False)

    def _check_data(self, positions: Iterable[int]) -> None:
        """Check that these members take writes, and have all that was not given up.

        Raises Violation.
        """
        writer, members, story = self._scene.writer, self._scene.members, self._scene.story

        def check(position: int) -> None:
            try:
                cluster = writer.write(members.on[position]).cluster
                keys = writer.stored(members.on[position])
            except ApiError as error:
                raise Violation("takes writes", f"etcd-{position + 1}: {error}") from error
            is_restored = story.asked_restore and not story.asked_destroy
            history.require_kept(
                writer.acknowledged, cluster, keys, story.in_snapshot if is_restored else ()
            )

        for position in positions:
            require_soon(partial(check, position), 15)
        require(history.ONE_CLUSTER, len(set(members.serving().values())), 1)

    def _keep_logs(self, cell: Cell, violations: list[Violation]) -> None:
        scene, directory = self._scene, self._logs / str(cell)
        shutil.rmtree(directory, ignore_errors=True)
        for violation in violations:
            scene.note(f"VIOLATION of {violation}")
        directory.mkdir(parents=True)
        (directory / "commands.log").write_text("\n".join([*scene.log, ""]))
        if violations:
            scene.site.save_logs()
            for file in scene.site.directory.glob("node*.log"):
                shutil.move(file, directory)
