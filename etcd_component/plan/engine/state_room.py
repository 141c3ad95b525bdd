"""Without room for a state in a local directory, no update starts."""

from collections.abc import Iterator
from typing import Final

from etcd_component.advice.message import Message
from etcd_component.plan import recovery
from etcd_component.plan.types import StackPlan

_MEMBER_BYTES: Final = 350 * 1024
"""What a member adds to the state at most; see docs/contributing/measurements.md."""


def growth(stack: StackPlan) -> int:
    """Return about how many bytes the update adds to the state."""
    return _MEMBER_BYTES * sum(len(plan.joining) for plan in stack.clusters)


def refuse_without_room(stack: StackPlan) -> Iterator[Message]:
    """Refuse an update if the disk of its state is nearly full."""
    if (shortage := stack.observed.state_shortage) and not recovery.is_idle_component(stack):
        yield Message.refusal("", shortage.danger, shortage.remedy + ", and repeat the command")
