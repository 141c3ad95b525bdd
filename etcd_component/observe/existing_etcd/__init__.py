"""Observations of an etcd that another tool has installed: in the way, adopted or handed back."""
