"""Backups: their names, manifests and schedule, and the off-site stores that hold them."""
