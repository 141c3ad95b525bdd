"""The guard that stops a member that contradicts its origin, even if no review could read that."""

from collections.abc import Sequence

from etcd_component.advice.terms import Terms
from etcd_component.advice.text import render
from etcd_component.plan.members import immutable_fields
from etcd_component.plan.types import MemberPlan
from etcd_component.resources.messages import display


def require_match(member: MemberPlan, stashed: Sequence[str] | None, terms: Terms) -> None:
    """Compare a member with the origin that the engine returns for its Stash. Raises RunError."""
    model, has_moved = member.instance, member.move is not None
    if not model.lost and (error := immutable_fields.refusal(model, stashed, has_moved=has_moved)):
        refusal = str(error) + f". No changes were made to {model.name}"
        raise display.run_error(render(refusal, terms))
