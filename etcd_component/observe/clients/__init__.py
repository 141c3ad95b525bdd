"""Observations of etcd's clients: Patroni's keys, its known endpoints, and clients' servers."""
