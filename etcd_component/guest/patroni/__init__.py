"""Patroni's settings, the login that it has loaded, and its reload."""
