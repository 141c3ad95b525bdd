"""Detect in the state a destroy that has not finished."""

from collections.abc import Sequence

from etcd_component.model import resource_names, resource_types
from etcd_component.state.last_update import LastUpdate


def has_begun(state: LastUpdate, cluster: str, instances: Sequence[str]) -> bool:
    """Return whether a destroy has begun to delete the steps of members that may still be running.

    This stays true until an update has registered all those steps again. The evidence is the
    absence of the step that enables authentication. No update deletes that step, and it depends on
    every rollout (a member's restart step). So a destroy deletes it before the rollouts, and an
    update creates it after them.
    """
    if resource_names.authentication(cluster) in state.commands:
        return False
    lacks_a_rollout = any(state.step(name, "rollout") is None for name in instances)
    return lacks_a_rollout and _has_served(state, cluster, instances)


def _has_served(state: LastUpdate, cluster: str, instances: Sequence[str]) -> bool:
    """Return whether all members have run once.

    The evidence is the Stash `certified`, which a destroy deletes only after the nodes.
    """
    if state.is_of_release_0_2(cluster):
        # In release 0.2 the Stash `certified` depends on the rollouts, so a destroy deletes it
        # early. But that release gave the component its outputs only after the rollouts, so the
        # outputs prove that all members have run.
        return True
    is_certified = state.is_stashed(resource_names.record(cluster, "certified"))
    return is_certified or has_deleted_credentials(state, cluster, instances)


def has_deleted_credentials(state: LastUpdate, cluster: str, instances: Sequence[str]) -> bool:
    """Return whether a destroy has deleted root's password while nodes are still installed.

    With `--continue-on-error`, a destroy keeps only the resources that the failed steps depend on.
    """
    stashes = state.names(resource_types.STASH, resource_names.root_password(cluster, 1))
    if any(resource_names.root_password_generation(cluster, name) for name in stashes):
        return False
    has_run = bool(state.marked_output(resource_types.CLUSTER, cluster, "desired"))
    return has_run and any(
        state.step(name, "node") and not state.is_lost(cluster, name) for name in instances
    )
