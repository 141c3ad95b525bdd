"""Generates the inventory that describes an already running etcd cluster, for its adoption."""
