"""Backups: their names, manifests and schedule, and the off-site stores that hold them.

`agent/backup/__init__.py` lists the steps of a backup.
"""
