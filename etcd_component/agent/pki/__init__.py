"""The member's certificates, and the CAs that it trusts.

`plan/pki/__init__.py` lists the steps of a CA rotation, and how to undo each step.
"""
