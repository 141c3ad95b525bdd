"""The review's look at the disk of a state in a local directory."""

from dataclasses import replace

from etcd_component.plan import recovery
from etcd_component.plan.engine import state_room
from etcd_component.plan.types import StackPlan
from etcd_component.resources.engine.run import EngineRun
from etcd_component.state.local import room


def find_shortage(plan: StackPlan, run: EngineRun) -> StackPlan:
    """Return the plan with any lack of room, and make the state's copy a condition of updates."""
    if not (run.state_files and plan.run.is_update):
        return plan
    if run.copy_guard and not recovery.is_idle_component(plan):
        run.copy_guard.require_copy()
    growth = state_room.growth(plan)
    shortage = room.find_shortage(run.state_files, growth=growth)
    return replace(plan, observed=replace(plan.observed, state_shortage=shortage))
