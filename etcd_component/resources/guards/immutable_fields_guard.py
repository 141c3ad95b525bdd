"""The guard that refuses a change to a member's immutable fields.

It works even in a program that skips the checks before an update.
"""

from collections.abc import Sequence

from etcd_component.advice.text import render
from etcd_component.model import Cluster
from etcd_component.plan.members import immutable_fields
from etcd_component.plan.types import MemberPlan
from etcd_component.resources.messages import display


def require_match(member: MemberPlan, stashed: Sequence[str] | None, cluster: Cluster) -> None:
    """Raise RunError if a member's immutable fields differ from their recorded values.

    `stashed` holds the recorded values, as the engine returns them for the member's Stash.
    """
    model, has_moved = member.instance, member.move is not None
    error = immutable_fields.refusal(cluster, model, stashed, has_moved=has_moved)
    if error and not model.lost:
        refusal = str(error) + f". No changes were made to {model.name}"
        raise display.run_error(render(refusal, cluster.terms))
