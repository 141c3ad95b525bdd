"""Observations of SSH: ports, host keys, logins and uploads."""
