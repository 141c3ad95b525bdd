"""The program's own check of the stack file's secrets provider, for plain `pulumi up`."""

from collections.abc import Iterator
from dataclasses import replace

from etcd_component.plan.engine.secrets_provider import compare
from etcd_component.plan.problem import PlanProblem
from etcd_component.plan.recovery import is_exempt
from etcd_component.plan.types import StackPlan


def refusals(stack: StackPlan) -> Iterator[PlanProblem]:
    """Refuse a stack file that replaces the state's key service by a passphrase."""
    if (problem := _find_problem(stack)) and not problem.is_warning:
        yield problem


def warnings(stack: StackPlan) -> Iterator[PlanProblem]:
    """Warn of another key of a key service, and of a passphrase that returns in a recovery."""
    if (problem := _find_problem(stack)) and problem.is_warning:
        yield problem


def _find_problem(stack: StackPlan) -> PlanProblem | None:
    recorded, declared = stack.observed.state_provider, stack.observed.file_provider
    problem = compare(stack.run.stack, recorded, declared, has_begun=not stack.run.is_preview)
    if problem and is_exempt(stack):
        return replace(problem, is_warning=True)
    return problem
