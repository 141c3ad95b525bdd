"""The plan for a restore, and for the fencing of the machines that miss it.

`agent/restore/__init__.py` lists the steps of a restore, and the way back from each.
"""
