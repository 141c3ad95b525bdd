"""The check that an update stores no personal SSH key; `model.unnamed_keys` has the rule."""

from collections.abc import Iterator

from etcd_component.advice.message import Message
from etcd_component.model import unnamed_keys
from etcd_component.plan import recovery
from etcd_component.plan.types import StackPlan


def refuse_unnamed(stack: StackPlan) -> Iterator[Message]:
    """Refuse an update whose logins need an unnamed key."""
    # An idle component's steps keep their logins, or `resources.engine.transport` refuses.
    if stack.run.is_update and not recovery.is_idle_component(stack):
        machines = (*stack.configuration.nodes.values(), *stack.configuration.servers)
        for key in unnamed_keys.find(each.login for each in machines):
            yield Message.refusal("SSH login", key.exposure, key.remedy())
