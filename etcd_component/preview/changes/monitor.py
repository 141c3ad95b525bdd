"""Sentences on what an update does to the monitor."""

from collections.abc import Iterator

from etcd_component.advice.text import Text
from etcd_component.plan.engine.retain_option import STATE_ONLY, advise_real_removal
from etcd_component.plan.monitor.types import MonitorAction, MonitorPlan, RemovedMonitor
from etcd_component.preview import retain_option

_ACTIONS = {
    MonitorAction.INSTALL: "A monitor is set up on {address}.",
    MonitorAction.MOVE: "The monitor moves to {address} with its data.",
    MonitorAction.RECONFIGURE: "The monitor gets new targets, rules or settings.",
}


def changes(plan: MonitorPlan) -> Iterator[str]:
    """Say whether a monitor is installed, changed, moved or removed."""
    if plan.declared and (template := _ACTIONS.get(plan.declared.action)):
        yield template.format(address=plan.declared.model.node.address)
    yield from map(_describe_removal, plan.removed)


def _describe_removal(monitor: RemovedMonitor) -> str:
    if monitor.is_lost:
        return (
            f"The monitor on {monitor.address}, which is marked lost, is removed from the state"
            " only; nothing changes on its node."
        )
    if monitor.is_retained:
        return Text(
            "The monitor on {address} is {removed}: it keeps running with its data. {way}.",
            address=monitor.address,
            removed=STATE_ONLY,
            way=advise_real_removal(),
        )
    unless = "".join(
        f"; {clause}" for clause in retain_option.deleted_with_caveat([monitor.deleted_with])
    )
    action = "deleted" if monitor.deletes_data else "kept"
    return f"The monitor on {monitor.address} is removed; its data is {action}{unless}."
