"""Certificates: reading them, and whether they may serve as logins.

`plan/pki/__init__.py` lists the steps of a CA rotation, and how to undo each.
"""
