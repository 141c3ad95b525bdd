"""What can be restored: its sources, their database files, and whether they fit.

`agent/restore/__init__.py` lists the steps of a restore, and the way back from each.
"""
