"""What an action needs of a stack: its plan, as the program would load it, and its IDs."""

from collections.abc import Iterable, Mapping
from pathlib import Path

from etcd_component.inventory import Plan, load
from etcd_component.inventory.stack_config import NAMESPACE, parse_value
from etcd_component.inventory.stack_file import as_written
from etcd_component.model import Cluster, resource_names, resource_types
from etcd_component.model.errors import ReportedError
from etcd_component.state import backend, last_update
from etcd_component.state.formats import UnknownFormat


def configured(stack: str, environ: Mapping[str, str], *, needs_ca: bool = False) -> Plan:
    """The plan of a stack, without the Pulumi engine. Raises ReportedError.

    `needs_ca` is that of `load`.
    """
    previous = _last_update(stack)
    values = backend.configuration(stack)
    get = as_written(
        lambda key: parse_value(key, values.get(f"{NAMESPACE}:{key}")), stack, Path.cwd()
    )
    return load(get, environ, previous=previous, needs_ca=needs_ca)


def _last_update(stack: str) -> last_update.LastUpdate:
    """UNKNOWN for a damaged state, which must not hide the backups. Raises UnknownFormat."""
    try:
        return last_update.parse(backend.export_state(stack, secrets=False))
    except UnknownFormat:
        raise
    except ReportedError:
        return last_update.UNKNOWN


def owners_of(stack: str, clusters: Iterable[Cluster]) -> dict[str, str]:
    """The stack's ID on its nodes, by cluster; empty before the first update.

    Raises ReportedError, because without the ID nodes of this stack seem to be another's.
    """
    names = {resource_names.record(cluster.name, "owner"): cluster.name for cluster in clusters}
    deployment = backend.export_state(stack, secrets=False)["deployment"]
    return {
        names[name]: str(resource["outputs"]["output"])
        for resource in deployment.get("resources") or ()
        for name in [resource["urn"].rpartition("::")[2]]
        if name in names
        and resource["type"] == resource_types.STASH
        and resource_types.is_within(resource["urn"], resource_types.CLUSTER)
    }
