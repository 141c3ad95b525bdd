"""The person on call, who does what the messages say until the status is content."""

from __future__ import annotations

import re
from dataclasses import dataclass
from functools import partial

from dev.driver.run import Outcome
from dev.pairs import messages, steps, troubles
from dev.pairs.faults import Injected
from dev.pairs.messages import Remedy
from dev.pairs.scene import Scene
from dev.walk.invariants import ADVICE, Violation, require_soon
from etcd_component.advice.remedy import UP

ROUNDS = 5
"""How many remedies a person tries before giving up."""
PATIENCE = 20
"""Seconds in which a cure must show in the status."""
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


class OnCall:
    """Follows the closing Fix of the status, or the remedy of a refused edit, and nothing else."""

    def __init__(self, scene: Scene, fault: Injected) -> None:
        """Nothing is tried yet."""
        self._scene, self._fault = scene, fault
        self._tried: list[object] = []
        self._advice, self._is_content, self._is_observed = _Advice(), False, True

    @property
    def rounds(self) -> int:
        """How many remedies were followed."""
        return len(self._tried)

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
            scene.note(f"round {self.rounds}: {self._advice.steps}")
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
        self._advice = _Advice(
            self._own_remedy(outcome), fix, not (problems or scene.story.is_applied)
        )
        remedy = self._advice.steps
        self._is_content = not status.status
        if self._is_content and not remedy:
            return
        seen = f"after {self.rounds} rounds {problems}; {error[:600]}"
        if not remedy:
            raise Violation(ADVICE, f"no step is advised {seen}")
        attempt = problems, remedy, scene.cluster
        if attempt in self._tried or self.rounds == ROUNDS:
            raise Violation(ADVICE, f"{remedy} leads nowhere {seen}")
        for step in remedy:
            if not (self._fault.is_cured_by(step) or steps.can_take(scene, step)):
                raise Violation(ADVICE, f"{step} cures nothing here, {seen}")
        self._tried.append(attempt)

    def _take_steps(self) -> Outcome:
        """Returns the outcome of a step that has failed, if that is excused. Raises Violation."""
        for step in self._advice.steps:
            if self._fault.is_cured_by(step):
                self._fault.cure()
            elif (outcome := steps.take(self._scene, step)).status:
                if self._advice.excuses_failure(has_own_remedy=bool(self._own_remedy(outcome))):
                    return outcome
                error = messages.errors_of(outcome.text)[:600]
                raise Violation(ADVICE, f"{step} was advised, and has failed: {error}")
        return Outcome(0, "")
