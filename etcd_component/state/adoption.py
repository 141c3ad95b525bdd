"""What the state records about a cluster that was taken over while it ran. Pure."""

from collections.abc import Mapping

from etcd_component.model import resource_names
from etcd_component.model.adoption import Adoption
from etcd_component.model.decoding import from_json
from etcd_component.shared.adoption.found import OURS
from etcd_component.state.last_update import LastUpdate


def recorded(previous: LastUpdate, cluster: str) -> Adoption | None:
    """The adoption of a cluster, finished or not; None for a cluster that this stack created."""
    value = previous.stashed(resource_names.record(cluster, "adopted"))
    return from_json(Adoption, value) if isinstance(value, Mapping) else None


def is_finished(previous: LastUpdate, cluster: str) -> bool:
    """Whether all members, users and backups are taken over. The nodes learn it afterwards."""
    is_marked = previous.is_stashed(resource_names.record(cluster, "adoption-finished"))
    return is_marked and recorded(previous, cluster) is not None


def is_pending(previous: LastUpdate, cluster: str) -> bool:
    """Whether an update has recorded an adoption, and none has finished it."""
    return recorded(previous, cluster) is not None and not is_finished(previous, cluster)


def has_begun(previous: LastUpdate, cluster: str) -> bool:
    """Whether an adoption has claimed a node. Until then its record may be corrected."""
    adoption = recorded(previous, cluster)
    if adoption is None:
        return False
    return is_finished(previous, cluster) or any(
        previous.step(name, "node") for name in adoption.members
    )


def returning(previous: LastUpdate, cluster: str) -> list[str]:
    """The instances that a destroy hands back with their data, instead of uninstalling them."""
    adoption = recorded(previous, cluster)
    return [] if adoption is None or is_finished(previous, cluster) else list(adoption.members)


def from_other_tool(previous: LastUpdate, cluster: str) -> list[str]:
    """The instances that have a former unit, to which somebody may have handed them back."""
    adoption = recorded(previous, cluster)
    return [] if adoption is None or adoption.origin == OURS else list(adoption.members)
