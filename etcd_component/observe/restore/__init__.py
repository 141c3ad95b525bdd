"""Observations for a pending restore: its source, its progress and Patroni's scopes."""
