"""The files, unit or stack that a member had before this stack adopted it.

An adoption takes over a running etcd that another tool or stack installed.
`plan/adoption/__init__.py` lists its steps, and how to undo each step.
"""
