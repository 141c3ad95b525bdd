"""The person on call, who does what the messages say until the status is content."""

from __future__ import annotations

import itertools
import re
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from functools import partial

from dev.driver.run import Outcome
from dev.pairs import messages, steps, troubles
from dev.pairs.faults import Injected
from dev.pairs.messages import Remedy
from dev.pairs.scene import Scene
from dev.walk.invariants import ADVICE, Violation, require_soon
from etcd_component.advice.remedy import DESTROY, UP, Action, Command, Edit, Manual, Step

ROUNDS = 5
"""How many remedies a person tries before giving up."""
PATIENCE = 20
"""Seconds in which a cure must show in the status."""
FIXES = 4
"""How many Fixes the recovery from a disaster may take."""
RECOVERY = 90
"""Seconds in which a Fix must show after a disaster: keys expire, and PostgreSQL starts."""
BALLAST = "/var/lib/postgresql/ballast"
"""The file that fills the disk of a database server."""
_MEASURED = "for live data|of that is history"
"""What a defragmentation says that has left the database full."""


@dataclass(frozen=True)
class _Advice:
    """What the messages say at one moment."""

    own: Remedy = ()
    """The remedy of a refusal that no status can foresee."""
    fix: Remedy = ()
    """The closing Fix of the status."""
    repeats: bool = False
    """Whether nothing is wrong, except that the cell's own update has not succeeded yet."""

    @property
    def steps(self) -> Remedy:
        return self.own or self.fix or ((UP,) if self.repeats else ())

    def excuses_failure(self, *, has_own_remedy: bool) -> bool:
        """The Fix may meet a refused edit, and a corrected edit the trouble that the Fix is for."""
        if self.own:
            return not has_own_remedy and self.fix not in {(), (UP,)}
        return has_own_remedy or not self.fix


class _Person:
    """Tries a limited number of remedies, and none twice in the same situation."""

    def __init__(self, scene: Scene, limit: int) -> None:
        self._scene, self._limit = scene, limit
        self._tried: list[tuple[tuple[str, ...], Remedy, object]] = []

    @property
    def rounds(self) -> int:
        """How many remedies were followed."""
        return len(self._tried)

    def _can_take(self, step: Step) -> bool:
        return steps.can_take(self._scene, step)

    def _begin_round(self, problems: tuple[str, ...], remedy: Remedy, seen: str) -> None:
        """Count a remedy as tried. Raises Violation if it cannot help."""
        seen = f"after {self.rounds} rounds {seen}"
        if not remedy:
            raise Violation(ADVICE, f"no step is advised {seen}")
        attempt = problems, remedy, self._scene.cluster
        if attempt in self._tried or self.rounds == self._limit:
            raise Violation(ADVICE, f"{remedy} leads nowhere {seen}")
        for step in remedy:
            if not self._can_take(step):
                raise Violation(ADVICE, f"{step} cures nothing here, {seen}")
        self._tried.append(attempt)
        self._scene.note(f"round {self.rounds}: {remedy}")


def _failure(step: Step, outcome: Outcome) -> Violation:
    error = messages.errors_of(outcome.text)[:600]
    return Violation(ADVICE, f"{step} was advised, and has failed: {error}")


def _restores(step: Step) -> bool:
    return isinstance(step, Edit) and step.parameter == "etcd_restore"


class OnCall(_Person):
    """Follows the closing Fix of the status, or the remedy of a refused edit, and nothing else."""

    def __init__(self, scene: Scene, fault: Injected) -> None:
        """Nothing is tried yet."""
        super().__init__(scene, ROUNDS)
        self._fault = fault
        self._advice, self._is_content, self._is_observed = _Advice(), False, True

    def follow(self, outcome: Outcome) -> None:
        """Go on from the outcome of the next step. Raises Violation."""
        scene = self._scene
        while not scene.story.is_destroyed:
            scene.settle(without=self._fault.unserving)
            require_soon(partial(self._read_advice, outcome), PATIENCE)
            if self._is_content:
                self._fault.require_harmless()
            if not self._advice.steps:
                return
            outcome = self._take_steps()
        if "make room first" in " ".join(scene.log[-1].split()):
            troubles.make_room(scene)  # The former tool has a cluster that takes no writes.

    def _own_remedy(self, outcome: Outcome) -> Remedy:
        """No status sees the edited inventory, an upload, or what fills a database."""
        if not outcome.status:
            return ()
        words = messages.errors_of(outcome.text)
        if cure := self._fault.cure_in(words, is_observed=self._is_observed):
            return cure, UP
        return messages.cure(words) if re.search(_MEASURED, words) else messages.correction(words)

    def _read_advice(self, outcome: Outcome) -> None:
        """Begin the next round, unless all is well. Raises Violation if advice leads nowhere."""
        scene, status = self._scene, self._scene.status()
        error = messages.errors_of(outcome.text) if outcome.status else "no error"
        problems = messages.problems(status.text)
        # Until all members are taken over, the status asks none of them.
        self._is_observed = not any(each.endswith(" adoption-unfinished") for each in problems)
        # Before an adoption the state has no cluster, so only the refusal knows of a trouble.
        fix = messages.closing_fix(status.text) if problems else messages.cure(error)
        if scene.story.asked_destroy and any(map(_restores, fix)):
            fix = (DESTROY,)  # The destroy was meant, so take the finding's alternative.
        self._advice = _Advice(
            self._own_remedy(outcome), fix, not (problems or scene.story.is_applied)
        )
        remedy = self._advice.steps
        self._is_content = not status.status
        if self._is_content and not remedy:
            return
        self._begin_round(problems, remedy, f"{problems}; {error[:600]}")

    def _can_take(self, step: Step) -> bool:
        return self._fault.is_cured_by(step) or super()._can_take(step)

    def _take_steps(self) -> Outcome:
        """Returns the outcome of a step that has failed, if that is excused. Raises Violation."""
        for step in self._advice.steps:
            if self._fault.is_cured_by(step):
                self._fault.cure()
            elif (outcome := steps.take(self._scene, step)).status:
                if self._advice.excuses_failure(has_own_remedy=bool(self._own_remedy(outcome))):
                    return outcome
                raise _failure(step, outcome)
        return Outcome(0, "")


class OnCallInDisaster(_Person):
    """Follows the Fix for etcd, then that for PostgreSQL, and waits while neither is new."""

    def __init__(
        self,
        scene: Scene,
        require_end: Callable[[], None],
        before_fix: Callable[[], None] = lambda: None,
    ) -> None:
        """`require_end` looks at PostgreSQL itself, and raises Violation while work is left."""
        super().__init__(scene, FIXES)
        self._require_end, self._before_fix = require_end, before_fix
        self._remedy: Remedy = ()

    def follow(self) -> None:
        """Go on until the status exits with 0 and no work is left. Raises Violation."""
        while True:
            self._scene.settle()
            require_soon(self._read_advice, RECOVERY)
            if not self._remedy:
                return
            self._before_fix()
            for step in self._remedy:
                if (outcome := steps.take(self._scene, step)).status:
                    raise _failure(step, outcome)

    def _read_advice(self) -> None:
        """Begin the next round, unless all is well. Raises Violation if advice leads nowhere."""
        status, self._remedy = self._scene.status(), ()
        text, seen = status.text, f"exit status {status.status}"
        if not status.status:
            try:
                self._require_end()
            except Violation as violation:
                seen += f", but not {violation}"
            else:
                return
        of_etcd, of_postgres = messages.problems(text), messages.problems(text, messages.POSTGRES)
        problems, remedy = of_etcd, self._feasible(messages.closing_fix(text), self._without_member)
        if not remedy:
            fix = *self._inspect(text), *messages.closing_fix(text, messages.POSTGRES)
            problems, remedy = (
                of_postgres,
                self._feasible(fix, lambda: messages.without_server(text)),
            )
        self._begin_round(problems, remedy, f"{of_etcd + of_postgres}; {seen}")
        self._remedy = remedy

    def _inspect(self, text: str) -> Iterator[Step]:
        """Yield the cure of a full disk, which a person finds only where the Fix says to look."""
        scene = self._scene
        for server in messages.servers_to_inspect(text):
            machine = scene.machine_at(server)
            is_on = machine in scene.machines.running
            if is_on and not scene.shell_on(machine, f"ls {BALLAST}").status:
                yield Command(f"rm {BALLAST}", server=server)

    def _without_member(self) -> Remedy:
        return messages.without_member(self._scene.command("status").text)

    def _feasible(self, fix: Remedy, alternative: Callable[[], Remedy]) -> Remedy:
        """Return what can be done of a Fix, which may ask for a machine that cannot return."""
        is_impossible = partial(steps.needs_gone_machine, self._scene)
        if not any(map(is_impossible, fix)):
            return fix
        # Machines can be started in any order, but any other step may depend on those before it.
        before = (*itertools.takewhile(lambda step: not is_impossible(step), fix),)
        starts = (
            step for step in fix[len(before) :] if _is_start(step) and not is_impossible(step)
        )
        return (*before, *starts) or alternative()


def _is_start(step: Step) -> bool:
    return isinstance(step, Manual) and step.action is Action.START_MACHINE
