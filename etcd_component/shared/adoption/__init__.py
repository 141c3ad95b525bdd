"""Adoption: taking over a running etcd that another tool or another stack has installed.

The modules describe what was found, and decide whether it can be adopted.
`plan/adoption/__init__.py` lists the steps of an adoption, and how to undo each.
"""
