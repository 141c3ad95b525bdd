"""Observations of an etcd that another tool has installed.

It may conflict with a new cluster, be adopted, or have been returned to that tool after an
adoption.
"""
