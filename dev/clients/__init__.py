"""Clients of a cluster and of its monitor, for tests, benchmarks, walks and pairs."""
