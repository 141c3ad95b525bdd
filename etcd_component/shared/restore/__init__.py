"""The sources of a restore, their database files, and whether they fit the quota.

`agent/restore/__init__.py` lists the steps of a restore, and how to undo each.
"""
