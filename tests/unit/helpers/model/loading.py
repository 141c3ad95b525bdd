"""Loads an inventory with given settings instead of a stack's."""

from etcd_component.inventory import load_clusters

__all__ = ["load_clusters"]
