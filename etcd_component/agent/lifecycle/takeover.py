"""The part of `join` for a member that is adopted from another Pulumi stack.

Such a member already runs under our systemd unit, so it needs no change of units (`switch.py`).
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_component.agent.etcd.session import Session
from etcd_component.agent.lifecycle import root_reset
from etcd_component.agent.runtime.instance import Instance
from etcd_component.agent.upgrade import snapshot

if TYPE_CHECKING:
    from etcd_component.agent.decide.node_state import NodeState
    from etcd_component.agent.runtime.frame import Run
    from etcd_component.agent.runtime.options import JoinOptions


def prepare_if_pending(
    run: Run[JoinOptions], instance: Instance, state: NodeState, session: Session
) -> None:
    """Reset root's password if needed, and take the snapshot before the adoption.

    Does nothing unless this is a voter whose adoption from another stack is unfinished. Raises
    Refusal.
    """
    paths, options = instance.paths, run.options
    serves_logins = state.has_joined and instance.holds_member and not options.learner
    if not (options.adopt and serves_logins and state.is_taken_over):
        return
    root_reset.ensure(run, instance, session)
    if options.snapshot:
        session.choose_near(instance)
        size = session.require_status().size
        snapshot.save(session, paths, instance.name, "adoption", "before-adoption.db", size)
