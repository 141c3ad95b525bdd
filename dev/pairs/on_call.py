"""The person on call, who does what the messages say until the status is content."""

from __future__ import annotations

from dev.driver.run import Outcome
from dev.pairs import messages, troubles
from dev.pairs.messages import REMOVE_MEMBER, UNDO, Remedy
from dev.pairs.operations import raised_quota
from dev.pairs.scene import Scene
from dev.walk.invariants import ADVICE, Violation
from etcd_component.advice.remedy import UP, Action, Change, Command, Edit, Manual, Step

ROUNDS = 5
"""How many remedies a person tries before giving up."""
_COUNTERS = {"etcd_repair": "repair", "etcd_rejoin": "rejoin"}
_VARS = {"etcd_quota", "etcd_cert_generation", "etcd_version"}
_BY_HAND = (Action.FREE_DISK, Action.DELETE_KEYS, Action.MAKE_ROOM, Action.USE_FORMER_TOOL)


class OnCall:
    """Follows the messages of one cell."""

    def __init__(self, scene: Scene) -> None:
        """Nothing is tried yet."""
        self._scene = scene
        self._tried: set[tuple[object, Remedy]] = set()
        self.rounds = 0
        self.guesses = 0
        """How often an edit was undone although no known phrase has said so."""

    def follow(self, outcome: Outcome) -> None:
        """Go on from the outcome of the next step. Raises Violation."""
        scene = self._scene
        while not scene.story.is_destroyed:
            scene.settle()
            status = scene.status()
            if not status.status and scene.story.is_applied:
                return
            remedy = self._choose(outcome, status) if self.rounds < ROUNDS else None
            if remedy is None:
                error = messages.errors_of(outcome.text)[:600] if outcome.status else "no error"
                raise Violation(
                    ADVICE, f"after {self.rounds} rounds {messages.problems(status.text)}; {error}"
                )
            self.rounds += 1
            scene.note(f"round {self.rounds}: {remedy}")
            outcome = Outcome(0, "")
            for step in remedy:
                if (outcome := self._take(step)).status:
                    break
        if "make room first" in " ".join(scene.log[-1].split()):
            troubles.make_room(scene)  # The former tool has a cluster that takes no writes.

    def _choose(self, outcome: Outcome, status: Outcome) -> Remedy | None:
        """The first remedy that has not failed in this situation; a plain update comes last."""
        scene = self._scene
        remedies = messages.in_error(outcome.text) if outcome.status else []
        remedies += messages.in_status(status.text)
        remedies.sort(key=lambda remedy: (not _makes_room(remedy), remedy == (UP,)))
        if not scene.story.is_applied or (outcome.status and messages.advises_update(outcome.text)):
            remedies.append((UP,))
        for remedy in remedies:
            # Only a plain update is worth another try just because the inventory has changed.
            situation = messages.problems(status.text), remedy == (UP,) and repr(scene.cluster)
            if all(map(self._can_take, remedy)) and (situation, remedy) not in self._tried:
                self._tried.add((situation, remedy))
                return remedy
        if outcome.status and self._can_take(UNDO):
            self.guesses += 1
            return UNDO, UP
        return None

    def _can_take(self, step: Step) -> bool:
        """No machine is gone for good, so only a member that the status names is given up."""
        scene = self._scene
        if isinstance(step, Edit):
            if step.parameter in _COUNTERS:
                return _seq(step) in scene.cluster.members
            return bool(step.instance) if step.parameter == "etcd_lost" else step.parameter in _VARS
        if isinstance(step, Command):
            if step.instance:
                return scene.machine_of(_seq(step)) in scene.machines.running
            if "destroy" in step.line:
                story = scene.story
                return story.asked_destroy or story.asked_hand_back or story.stays_with_former_tool
            return step == UP or step.line.startswith("etcd-cluster defrag")
        if step.action is Action.START_MACHINE:
            return bool(self._machines_that_are_off())
        if step.action is Action.UNDO_EDIT:
            return len(scene.story.inventories) > 1
        return step.action in _BY_HAND or step == REMOVE_MEMBER

    def _machines_that_are_off(self) -> set[int]:
        scene = self._scene
        return {*map(scene.machine_of, scene.cluster.hosts)} - {*scene.machines.running}

    def _take(self, step: Step) -> Outcome:
        scene = self._scene
        if isinstance(step, Edit):
            self._edit(step)
        elif isinstance(step, Manual):
            self._by_hand(step)
        elif step == UP:
            return scene.up()
        elif step.instance:
            return scene.shell(_seq(step), step.line)
        else:
            _, name, *options = step.line.split()
            if name != "destroy":
                return scene.command(name, *options)
            story = scene.story
            story.stays_with_former_tool |= story.asked_hand_back and not story.asked_destroy
            return scene.destroy(*options)
        return Outcome(0, "")

    def _edit(self, edit: Edit) -> None:
        cluster = self._scene.cluster
        if counter := _COUNTERS.get(edit.parameter):
            raised = getattr(cluster.hosts[_seq(edit)], counter) + 1
            value = raised if edit.value is Change.RAISE else edit.value
            cluster = cluster.changing(_seq(edit), **{counter: value})
        elif edit.parameter == "etcd_lost":
            cluster = cluster.changing(_seq(edit), lost=True)
        elif edit.parameter == "etcd_version":
            cluster = cluster.using(etcd_version=edit.value)
        elif edit.parameter == "etcd_quota":
            cluster = raised_quota(cluster)
        else:
            cluster = cluster.using(
                **{edit.parameter: cluster.variables.get(edit.parameter, 1) + 1}
            )
        self._scene.edit(cluster)

    def _by_hand(self, step: Manual) -> None:
        scene, action = self._scene, step.action
        if action is Action.START_MACHINE:
            scene.machines.start(self._machines_that_are_off())
            scene.settle()
        elif action is Action.FREE_DISK:
            troubles.free_disks(scene)
        elif action is Action.DELETE_KEYS:
            troubles.delete_large(scene)
        elif action is REMOVE_MEMBER.action:
            troubles.remove_silent_members(scene)
        elif action is Action.MAKE_ROOM:
            troubles.make_room(scene)
        elif action is Action.USE_FORMER_TOOL:
            troubles.add_with_former_tool(scene, _seq(step))
        else:
            scene.undo()


def _makes_room(remedy: Remedy) -> bool:
    """Nobody hands a cluster over while it takes no writes."""
    return isinstance(remedy[0], Manual) and remedy[0].action is Action.MAKE_ROOM


def _seq(step: Step) -> int:
    """The number of a step's instance; 0 without one."""
    return int(step.instance.rpartition("-")[2] or 0)
