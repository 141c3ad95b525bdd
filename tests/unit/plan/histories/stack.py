"""An inventory with its state. Each update of it is checked for what it deletes and forgets."""

import copy
import functools

from etcd_component.preview.changes.summary import NO_CHANGES
from tests.unit.helpers.state.half_done import EMPTY
from tests.unit.plan.histories import deletions, pending_work, program
from tests.unit.plan.histories.inventories import EDITS, STARTS, hosts


class BrokenRuleError(Exception):
    """Its arguments are the kind of fault, which shrinking keeps, and the details."""


def forbid(kind, found):
    if found:
        raise BrokenRuleError(kind, found)


@functools.cache
def _created(transport, start):
    return program.Update(transport, STARTS[start], EMPTY)


def _leaves_something_to_tidy(plan):
    """docs/contributing/resources.md lists when the next update changes the state once more."""
    return bool(
        plan.restore
        or plan.lost_removals
        or plan.unfinished_destroy
        or plan.unjoined_removals
        or plan.bootstrap.is_corrected
        or any(each.node.corrects_origin or each.node.needs_guard_first for each in plan.present)
        or plan.access.root.releases_next
        or plan.delivery.hold
    )


class Stack:
    def __init__(self, transport, start):
        self.transport, self.start, self.log, self.refusals = transport, start, [], []
        self._before_edit, self._may_tidy = STARTS[start], False
        self.inventory = copy.deepcopy(STARTS[start])
        self.applied = STARTS[start]
        """The inventory of the last update, which may have been interrupted."""
        self._finished = None if start == "new" else _created(transport, start)
        self.state = self._finished.state if self._finished else EMPTY
        self._members = {*hosts(self.inventory)} if self._finished else set()
        self._rollouts, self._holds = pending_work.Rollouts(), pending_work.Holds()
        if self._finished:
            self._check_pending_work(self._finished)

    def edited(self, names):
        """Leave out an edit that makes the inventory invalid, because no planner would see it."""
        inventory = self.inventory
        for name in names:
            edited = copy.deepcopy(self._before_edit if name == "revert" else inventory)
            if name != "revert":
                EDITS[name](edited)
            if not self.mistakes(edited):
                inventory = edited
        return inventory

    def edit(self, names):
        self.inventory, self._before_edit = self.edited(names), self.applied

    def mistakes(self, inventory):
        return program.mistakes(self.transport, inventory)

    def preview(self, inventory):
        return program.preview(self.transport, inventory, self.state)

    def update(self, plan, percent=None):
        """Apply an accepted inventory, or only so much of it."""
        update = program.Update(self.transport, self.inventory, self.state)
        self._members &= {*hosts(self.inventory)}
        forbid("an unasked deletion", [*deletions.unasked(update, self.inventory, self._members)])
        protected = [name for (_, name), each in update.deleted.items() if each.get("protect")]
        forbid("an accepted update deletes what Pulumi protects", protected)
        self.applied = copy.deepcopy(self.inventory)
        self._may_tidy = _leaves_something_to_tidy(plan.clusters[0])
        if percent is None:
            self.state, self._finished = update.state, update
            self.log.append("  updated")
        else:
            self._stop(*update.interrupted(percent))
        self._members |= {
            name.removesuffix("-member")
            for (_, name), each in program.resources(self.state).items()
            if name.endswith("-member") and "create" in each["inputs"]
        } & {*hosts(self.inventory)}
        self._check_pending_work(update)
        return update

    def _check_pending_work(self, update):
        forbid("a hold is dropped without a release", self._holds.dropped_by(update))
        self._holds.observe(update, self.state)
        self._rollouts.observe(update, self.state)
        if self.is_finished:
            forbid("changed files get no rollout", self._rollouts.missing(self.inventory))

    @property
    def can_destroy(self):
        """The order of a destroy is known only after a finished update."""
        return self.is_finished and "etcd_safeguard" not in self.applied

    def begin_destroy(self, percent):
        if self.can_destroy:
            self._stop(*self._finished.half_destroyed(percent))

    def _stop(self, point, state):
        self.state, self._finished = state, None
        self.log.append(f"  interrupted {point}")

    @property
    def is_finished(self):
        return self._finished is not None

    def require_empty_plan(self):
        for _ in range(1 + self._may_tidy):
            seen = self.preview(self.inventory)
            forbid("the applied inventory is refused", [*map(str, seen.plan.refusals)])
            forbid("an operation never ends", seen.plan.clusters[0].previous.under_way)
            if not seen.summary.startswith(NO_CHANGES):
                raise BrokenRuleError("the preview is not empty", seen.summary)
            update = self.update(seen.plan)
            forbid("steps run without an edit", [*deletions.scripts(update)])
            if not update.saved:
                return
        raise BrokenRuleError("the state changes without an edit", update.saved)
