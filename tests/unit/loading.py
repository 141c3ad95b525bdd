"""Loads an inventory with given settings instead of a stack's."""

from etcd_component import inventory
from etcd_component.inventory.reading.groups import read_groups
from etcd_component.inventory.stack_config import StackSettings
from etcd_component.model.errors import Diagnostics


def load_clusters(tree, *, context, source=""):
    """The clusters, sorted by name, and the warnings. Raises InvalidInventory."""
    diagnostics = Diagnostics()
    groups = read_groups(tree, source, diagnostics)
    clusters, _ = inventory.build(StackSettings(context), groups, diagnostics)
    inventory.validate(clusters, None, diagnostics)
    diagnostics.raise_errors()
    return inventory._models(clusters), tuple(sorted(diagnostics.warnings))
