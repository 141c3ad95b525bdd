"""Observations for a pending restore: its source, its progress and Patroni's scopes.

`agent/restore/__init__.py` lists the steps of a restore, and the way back from each.
"""
