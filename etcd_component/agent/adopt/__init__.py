"""Inspecting an etcd that already runs, so that a stack can take over (adopt) its cluster.

Nothing is changed here. `plan/adoption/__init__.py` lists the steps of an adoption, and how to undo
each.
"""
