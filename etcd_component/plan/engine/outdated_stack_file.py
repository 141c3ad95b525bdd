"""The program's own check of the stack file's secrets provider, for plain `pulumi up`."""

from collections.abc import Iterator

from etcd_component.advice.message import Message
from etcd_component.plan.engine.secrets_provider import compare
from etcd_component.plan.types import StackPlan


def refusals(stack: StackPlan) -> Iterator[Message]:
    """Refuse a stack file that replaces the state's key service by a passphrase."""
    if (problem := _find_problem(stack)) and problem.is_refusal:
        yield problem


def warnings(stack: StackPlan) -> Iterator[Message]:
    """Warn of another key of a key service."""
    if (problem := _find_problem(stack)) and not problem.is_refusal:
        yield problem


def _find_problem(stack: StackPlan) -> Message | None:
    recorded, declared = stack.observed.state_provider, stack.observed.file_provider
    return compare(stack.run.stack, recorded, declared, has_begun=not stack.run.is_preview)
