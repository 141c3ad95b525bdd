"""Observations of clients: Patroni's keys, the members that it knows, and the servers."""
