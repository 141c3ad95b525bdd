"""A running etcd of another tool: what is found, and whether it can be adopted.

`plan/adoption/__init__.py` lists the steps of an adoption, and the way back from each.
"""
