"""Reads and searches the manual, for `etcd-cluster help` and for the documentation site."""
