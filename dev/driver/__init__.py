"""Runs Pulumi and `etcd-cluster` on lab nodes, for tests, benchmarks, walks and pairs."""
