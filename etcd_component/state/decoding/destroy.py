"""The traces of a destroy that has not finished."""

from collections.abc import Sequence

from etcd_component.model import resource_names, resource_types
from etcd_component.state.last_update import LastUpdate


def has_begun(state: LastUpdate, cluster: str, instances: Sequence[str]) -> bool:
    """Whether a destroy has begun to delete the steps of members, which may still run.

    It holds until an update has registered them all again. No update deletes the step that enables
    authentication, and that step depends on every rollout: a destroy deletes it before them, and an
    update creates it after them.
    """
    if resource_names.authentication(cluster) in state.commands:
        return False
    lacks_a_rollout = any(state.step(name, "rollout") is None for name in instances)
    return lacks_a_rollout and _has_served(state, cluster, instances)


def _has_served(state: LastUpdate, cluster: str, instances: Sequence[str]) -> bool:
    """Whether all members have run once, by a Stash that a destroy deletes after the nodes."""
    if state.is_of_release_0_2(cluster):
        # Its Stash depends on the rollouts, but its component has outputs only after them.
        return True
    is_certified = state.is_stashed(resource_names.record(cluster, "certified"))
    return is_certified or has_deleted_credentials(state, cluster, instances)


def has_deleted_credentials(state: LastUpdate, cluster: str, instances: Sequence[str]) -> bool:
    """Whether it has deleted root's password although nodes are still installed.

    With `--continue-on-error` it keeps only what the failed steps depend on.
    """
    stashes = state.names(resource_types.STASH, resource_names.root_password(cluster, 1))
    if any(resource_names.root_password_generation(cluster, name) for name in stashes):
        return False
    has_run = bool(state.marked_output(resource_types.CLUSTER, cluster, "desired"))
    return has_run and any(
        state.step(name, "node") and not state.is_lost(cluster, name) for name in instances
    )
