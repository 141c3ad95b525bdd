"""Finds the options with which etcd fails under our unit, or which it ignores.

`plan.settings.options` refuses them when they are new. The rules come from `server/embed` of each
supported version, and `tests/node/test_options.py` starts etcd with examples of them.
"""
