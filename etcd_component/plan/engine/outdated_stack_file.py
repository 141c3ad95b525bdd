"""The program's own check of the stack file's secrets provider, for plain `pulumi up`."""

from collections.abc import Iterator
from dataclasses import replace

from etcd_component.advice.message import Message
from etcd_component.plan.engine.secrets_provider import compare
from etcd_component.plan.recovery import is_exempt
from etcd_component.plan.types import StackPlan


def refusals(stack: StackPlan) -> Iterator[Message]:
    """Refuse a stack file that replaces the state's key service by a passphrase."""
    if (problem := _find_problem(stack)) and problem.is_refusal:
        yield problem


def warnings(stack: StackPlan) -> Iterator[Message]:
    """Warn of another key of a key service, and of a passphrase that returns in a recovery."""
    if (problem := _find_problem(stack)) and not problem.is_refusal:
        yield problem


def _find_problem(stack: StackPlan) -> Message | None:
    recorded, declared = stack.observed.state_provider, stack.observed.file_provider
    problem = compare(stack.run.stack, recorded, declared, has_begun=not stack.run.is_preview)
    if problem and is_exempt(stack):
        return replace(problem, is_refusal=False)
    return problem
