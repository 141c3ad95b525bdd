"""Takes the steps of a remedy as a person does."""

from __future__ import annotations

import re
import time

from dev.driver.run import Outcome
from dev.pairs import troubles
from dev.pairs.messages import ADD_SUCCESSOR, REMOVE_MEMBER
from dev.pairs.operations import raised_quota
from dev.pairs.scene import Scene
from dev.walk.model import Cluster
from etcd_component.advice.remedy import UP, Action, Command, Edit, EditKind, Manual, Step
from etcd_component.plan.destroy.erased_members import COPY_FINAL_SNAPSHOT, FINAL_FILE

_OF_HOSTS = {"etcd_repair", "etcd_rejoin", "etcd_lost"}
_RAISED = {"etcd_quota", "etcd_cert_generation"}
_BY_HAND = (
    Action.WAIT,
    Action.FREE_DISK,
    Action.DELETE_KEYS,
    Action.MAKE_ROOM,
    Action.USE_FORMER_TOOL,
)


def can_take(scene: Scene, step: Step) -> bool:
    """Whether a step is definite, fits the scene, and gives up no data unasked."""
    if isinstance(step, Edit):
        if step.parameter in _OF_HOSTS:
            return _seq(step) in scene.cluster.hosts
        if step.value is EditKind.RAISE:
            return step.parameter in _RAISED
        return step.value not in (EditKind.SET, EditKind.REVERT)
    if isinstance(step, Command):
        return _can_run(scene, step)
    if step.action is Action.START_MACHINE:
        return bool(_machines_to_start(scene, step))
    if step.action is Action.UNDO_EDIT:
        return len(scene.story.inventories) > 1
    return step.action in _BY_HAND or step in (REMOVE_MEMBER, ADD_SUCCESSOR, COPY_FINAL_SNAPSHOT)


def needs_gone_machine(scene: Scene, step: Step) -> bool:
    """Whether a step is to start machines, of which none can return."""
    if not (isinstance(step, Manual) and step.action is Action.START_MACHINE):
        return False
    off = _machines_that_are_off(scene, step)
    return bool(off) and off <= scene.story.gone


def _can_run(scene: Scene, command: Command) -> bool:
    if not command.is_local:
        return _machine(scene, command) in scene.machines.running
    if "destroy" in command.line:
        story = scene.story
        return story.asked_destroy or story.asked_hand_back or story.stays_with_former_tool
    return command == UP or command.line.startswith("etcd-cluster defrag")


def _machines_to_start(scene: Scene, step: Manual) -> set[int]:
    return _machines_that_are_off(scene, step) - scene.story.gone


def _machines_that_are_off(scene: Scene, step: Manual) -> set[int]:
    if step.instance or step.server:
        return {_machine(scene, step)} - {*scene.machines.running}
    return {*map(scene.machine_of, scene.cluster.hosts)} - {*scene.machines.running}


def _machine(scene: Scene, step: Command | Manual) -> int:
    """The position of the database server or the instance that a step names."""
    return scene.machine_at(step.server) if step.server else scene.machine_of(_seq(step))


def take(scene: Scene, step: Step) -> Outcome:
    """Take a step that `can_take` admits. Only a command can fail."""
    if isinstance(step, Edit):
        scene.edit(_edited(scene.cluster, step))
    elif isinstance(step, Manual):
        _by_hand(scene, step)
    elif step == UP:
        return scene.up()
    elif not step.is_local:
        return scene.shell_on(_machine(scene, step), step.line)
    else:
        _, name, *options = step.line.split()
        if name != "destroy":
            return scene.command(name, *options)
        story = scene.story
        story.stays_with_former_tool |= story.asked_hand_back and not story.asked_destroy
        return scene.destroy(*options)
    return Outcome(0, "")


def _edited(cluster: Cluster, edit: Edit) -> Cluster:
    value = None if edit.value is EditKind.DELETE else edit.value
    if edit.parameter in _OF_HOSTS:
        name = edit.parameter.removeprefix("etcd_")
        if value is EditKind.RAISE:
            value = getattr(cluster.hosts[_seq(edit)], name) + 1
        return cluster.changing(_seq(edit), **{name: value or 0})
    if value is EditKind.RAISE:
        if edit.parameter == "etcd_quota":
            return raised_quota(cluster)
        value = cluster.variables.get(edit.parameter, 1) + 1
    return cluster.using(**{edit.parameter: [*value] if isinstance(value, tuple) else value})


def _by_hand(scene: Scene, step: Manual) -> None:
    action = step.action
    if action is Action.START_MACHINE:
        scene.machines.start(_machines_to_start(scene, step))
        scene.settle()
    elif action is Action.WAIT:
        time.sleep(int(re.findall(r"(\d+) s\b", step.words)[0]))
    elif action is Action.FREE_DISK:
        troubles.free_disks(scene)
    elif action is Action.DELETE_KEYS:
        troubles.delete_large(scene)
    elif step == REMOVE_MEMBER:
        troubles.remove_silent_members(scene)
    elif step == ADD_SUCCESSOR:
        scene.edit(scene.cluster.adding(scene.machine_of(scene.cluster.last + 1)))
    elif step == COPY_FINAL_SNAPSHOT:
        troubles.copy_final_snapshot(scene, FINAL_FILE)
    elif action is Action.MAKE_ROOM:
        troubles.make_room(scene)
    elif action is Action.USE_FORMER_TOOL:
        troubles.add_with_former_tool(scene, _seq(step))
    else:
        assert action is Action.UNDO_EDIT, step
        scene.undo()


def _seq(step: Step) -> int:
    """The number of a step's instance; 0 without one."""
    return int(step.instance.rpartition("-")[2] or 0)
