"""Read-only checks of whether this machine can run a member.

A check yields a `MachineFinding` for a fault that fails the preflight, and a `Message` for
one that does not.
"""
