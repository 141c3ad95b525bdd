"""Whether an update closes the connections of clients, so that no watch outlasts its access."""

from collections.abc import Iterator

from etcd_component.advice import clients as table
from etcd_component.advice.codes import Coded
from etcd_component.advice.message import Message
from etcd_component.advice.remedy import Action, by_hand
from etcd_component.model import backup, defrag
from etcd_component.plan.access.types import DisconnectPlan
from etcd_component.plan.types import ClusterPlan, Mode, StackPlan, names_of
from etcd_component.shared.access.names import Names
from etcd_component.state.records.disconnects import UNTRIED, Disconnects
from etcd_component.text.words import join_words


def build_plan(plan: ClusterPlan) -> DisconnectPlan:
    """Derive from the rest of the plan which members must close their connections."""
    before, present = plan.previous.access.disconnects, names_of(plan.present)
    if plan.mode is Mode.CREATE:
        return DisconnectPlan(Disconnects(before.number))
    takes_access = any(each.need is table.LOST_ACCESS for each in plan.client_needs)
    prunes = plan.cluster.settings.unmanaged_access == "remove"
    # Only the step that prunes knows whether it has. A higher number makes the next update assume
    # so if this one is interrupted.
    number = before.number + (takes_access or (prunes and plan.access.has_changes))
    earlier = {name: before.pending[name] for name in present if name in before.pending}
    pending = dict.fromkeys(present, UNTRIED) if takes_access else earlier
    may_take_more = bool(prunes or plan.delivery.hold or any(each.repairs for each in plan.staying))
    return DisconnectPlan(Disconnects(number, pending), _find_removed(plan), may_take_more)


def _find_removed(plan: ClusterPlan) -> Names:
    """Return the users and roles that Pulumi deletes at the end of the update.

    Left out are those that a hold keeps valid, and the users of the timers, which run until then.
    """
    deleted, hold = plan.access.removals.deleted, plan.delivery.hold
    managed = plan.previous.access.managed
    users = tuple(name for name in deleted.users if name in managed.get("user", ()))
    roles = tuple(name for name in deleted.roles if name in managed.get("role", ()))
    return Names(users, roles).excluding(Names((*hold.users, backup.USER, defrag.USER), hold.roles))


def warn_of_pending(stack: StackPlan) -> Iterator[Message]:
    """In a preview, name the members whose connections an earlier update has left open."""
    for plan in stack.clusters if stack.run.is_preview else ():
        pending = plan.previous.access.disconnects.pending
        names = [name for name in pending if name in plan.disconnects.owed.pending]
        if restarting := [name for name in names if pending[name] != UNTRIED]:
            text = Coded(
                "disconnect-needs-restart",
                "a restart of {names} is pending, to end the watches of removed access",
                names=join_words(restarting),
            )
            advice = by_hand(Action.LOOK, "the update does that if it is safe for Patroni")
            yield Message.warning(plan.place, text, advice, afterwards="")
        elif names:
            text = Coded(
                "disconnect-pending",
                "watches of removed access may still be open on {names}",
                names=join_words(names),
            )
            advice = by_hand(Action.LOOK, "the update closes the clients' connections there")
            yield Message.warning(plan.place, text, advice, afterwards="")
