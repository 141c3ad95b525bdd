"""Talking to etcd, and reading the files that it writes."""
