"""The plan for a restore, and for keeping machines that miss it from serving former data.

`agent/restore/__init__.py` lists the steps of a restore, and how to undo each.
"""
