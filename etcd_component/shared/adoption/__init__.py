"""Adoption of an etcd that another tool runs: what was found, and whether it can be adopted.

`plan/adoption/__init__.py` lists the steps of an adoption, and the way back from each.
"""
