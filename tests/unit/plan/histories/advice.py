"""Takes the steps of each refusal's own remedy, until the inventory is accepted."""

import copy
import itertools
import re

from etcd_component.advice.remedy import UP, Action, Edit, EditKind, Manual, steps
from etcd_component.advice.text import Text
from tests.unit.plan.histories import inventories
from tests.unit.plan.histories.stack import BrokenRuleError, forbid

_MOST_REFUSALS = 12
"""Advice that raises a number each time never repeats itself, but is a circle too."""


class Reader:
    """Reads the refusals of one edit. Of several refusals or remedies, it takes number `choice`."""

    def __init__(self, stack, choice=0):
        self._stack, self._choice, self._seen = stack, choice, []

    def up(self, percent=None):
        stack = self._stack
        while (plan := stack.preview(stack.inventory).plan).refusals:
            refusal = self._one_of(plan.refusals)
            stack.refusals.append(refusal.code)
            stack.log.append(f"  refused: {refusal}")
            situation = str(refusal), copy.deepcopy(stack.inventory)
            if situation in self._seen or len(self._seen) == _MOST_REFUSALS:
                raise BrokenRuleError("a circle of advice", refusal.code)
            self._seen.append(situation)
            self._follow(refusal, self._one_of(_ways(refusal.remedy)))
        stack.update(plan, percent)

    def _one_of(self, several):
        return several[self._choice % len(several)]

    def _follow(self, refusal, remedy):
        stack, todo = self._stack, [*steps(remedy)]
        if not todo:
            raise BrokenRuleError("a refusal without a remedy", refusal.code)
        refused, repeats = copy.deepcopy(stack.inventory), "then repeat" in remedy
        if todo[-1] == UP and not repeats:
            todo.pop()  # The caller runs that update, and may interrupt it.
        set_aside = []
        for step in todo:
            if step == UP:
                self._advised_up()
            elif isinstance(step, Edit):
                set_aside.append(self._edit(step))
            elif isinstance(step, Manual) and step.action is Action.UNDO_EDIT:
                set_aside += self._undo(refusal)
            else:
                self._by_hand(step, refusal)
        if repeats:
            stack.log.append("  repeated the edit")
            stack.inventory = _with(stack.inventory, set_aside, refused)
        self._require_valid()

    def _advised_up(self):
        self._require_valid()
        self.up()

    def _require_valid(self):
        mistakes = self._stack.mistakes(self._stack.inventory)
        forbid("advice makes the inventory invalid", [*map(str, mistakes)])

    def _edit(self, edit):
        stack = self._stack
        path = (*filter(None, [edit.instance]), *edit.parameter.split("."))
        values = _get(stack.inventory, path[:-1])
        match edit.value:
            case EditKind.DELETE:
                values.pop(path[-1], None)
            case EditKind.REVERT:
                stack.inventory = _with(stack.inventory, [path], stack.applied)
            case EditKind.RAISE:
                inventories.raise_counter(values, path[-1])
            case EditKind.SET:
                raise BrokenRuleError("advice that cannot be followed", edit)
            case value:
                values[path[-1]] = [*value] if isinstance(value, tuple) else value
        stack.log.append(f"  set {'.'.join(path)} to {_get(stack.inventory, path)}")
        return path

    def _undo(self, refusal):
        """Put back the fewest of the lines that the refusal is about, or else all edited ones."""
        stack = self._stack
        edited = [*_differences(stack.applied, stack.inventory)]
        parts = (part for n in range(1, len(edited)) for part in itertools.combinations(edited, n))
        undone = next((part for part in parts if self._is_about(refusal, part)), edited)
        stack.inventory = _with(stack.inventory, undone, stack.applied)
        stack.log.append(f"  undid {', '.join(map('.'.join, undone)) or 'nothing'}")
        return undone

    def _is_about(self, refusal, paths):
        stack = self._stack
        rest = _with(stack.inventory, paths, stack.applied)
        if stack.mistakes(rest):
            return False
        plan = stack.preview(rest).plan
        denials = [each.denial for each in plan.clusters[0].operations]
        is_still_asked = refusal.text.values.get("denial") in denials
        # Half an edit may be refused for a new reason, as a restore's source is without its number.
        others = {each.code for each in stack.preview(stack.inventory).plan.refusals} - {
            refusal.code
        }
        return not is_still_asked and {each.code for each in plan.refusals} <= others

    def _by_hand(self, step, refusal):
        """Do what the words of a manual step say."""
        stack, words = self._stack, getattr(step, "words", "")
        if words.startswith("rotate to a new CA"):
            for edit in inventories.CA_ROTATION:
                edit(stack.inventory)
                self._advised_up()
        elif words.startswith("choose one of"):
            self._edit(Edit("etcd_restore.from", self._one_of(re.findall(r"etcd-\d+", words))))
        elif "restore the data of a survivor" in words and self._choice:
            lines = inventories.hosts(stack.inventory)
            survivor = next(name for name in lines if "etcd_lost" not in lines[name])
            number = stack.applied.get("etcd_restore", {}).get("number", 0) + 1
            self._edit(Edit("etcd_restore", {"from": survivor, "number": number}))
        elif words.startswith("restart one of them"):
            lost = re.findall(r"etcd-\d+", refusal.text)
            self._edit(Edit("etcd_lost", EditKind.DELETE, self._one_of(lost)))
        elif words.startswith("promote or remove"):
            refused, undone = stack.inventory, self._undo(refusal)
            learners = {*re.findall(r"etcd-\d+", words)} & stack.inventory.keys()
            for name in sorted(learners):
                self._edit(Edit("etcd_learner", EditKind.DELETE, name))
            self._advised_up()
            stack.inventory = _with(stack.inventory, undone, refused)
        elif not words.endswith("their files"):
            raise BrokenRuleError("advice that cannot be followed", step)


def _ways(remedy):
    """Return the alternatives that the table has joined, or else the one remedy."""
    if remedy.values.get("separator") == "; or ":
        return [each for name, each in remedy.values.items() if name != "separator"]
    nested = (_ways(each) for each in remedy.values.values() if isinstance(each, Text))
    return next((ways for ways in nested if len(ways) > 1), [remedy])


def _differences(old, new, path=()):
    if isinstance(old, dict) and isinstance(new, dict):
        for name in sorted({*old, *new}):
            yield from _differences(old.get(name), new.get(name), (*path, name))
    elif old != new:
        yield path


def _get(values, path):
    for name in path:
        values = (values or {}).get(name)
    return values


def _with(inventory, paths, source):
    """Return a copy of the inventory that has the values of `source` at these paths."""
    inventory = copy.deepcopy(inventory)
    for path in paths:
        values, value = _get(inventory, path[:-1]), _get(source, path)
        values.pop(path[-1], None)
        if value is not None:
            values[path[-1]] = copy.deepcopy(value)
    return inventory
