"""Loads an inventory with given settings instead of a stack's."""

from dataclasses import replace
from types import MappingProxyType

from etcd_component.inventory import _sorted_models, build, validate
from etcd_component.inventory.reading.groups import read_groups
from etcd_component.inventory.stack_config import StackSettings
from etcd_component.inventory.values import Located
from etcd_component.model.errors import Diagnostics


def load_clusters(inventory, *, context, secrets=MappingProxyType({}), source=""):
    """Return the clusters and the warnings of parsed YAML, or raise InvalidInventory.

    `secrets` has defaults of `etcd_root_password`, `etcd_ca_cert` and `etcd_ca_key`.
    """
    diagnostics = Diagnostics()
    defaults = {name: Located(value, f"etcd:{name}") for name, value in secrets.items()}
    context = replace(context, defaults={**context.defaults, **defaults})
    groups = read_groups(inventory, source, diagnostics)
    clusters, _ = build(StackSettings(context), groups, diagnostics)
    validate(clusters, None, diagnostics)
    diagnostics.raise_errors()
    return _sorted_models(clusters), tuple(sorted(diagnostics.warnings))
