"""Findings on single members of etcd, and on their data."""
