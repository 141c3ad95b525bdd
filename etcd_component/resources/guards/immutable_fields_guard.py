"""The guard that refuses a change to a member's immutable fields, even without a review."""

from collections.abc import Sequence

from etcd_component.advice.text import render
from etcd_component.model import Cluster
from etcd_component.plan.members import immutable_fields
from etcd_component.plan.types import MemberPlan
from etcd_component.resources.messages import display


def require_match(member: MemberPlan, stashed: Sequence[str] | None, cluster: Cluster) -> None:
    """Raise RunError if a member differs from the origin that the engine returns for its Stash."""
    model, has_moved = member.instance, member.move is not None
    error = immutable_fields.refusal(cluster, model, stashed, has_moved=has_moved)
    if error and not model.lost:
        refusal = str(error) + f". No changes were made to {model.name}"
        raise display.run_error(render(refusal, cluster.terms))
