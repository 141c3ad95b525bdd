"""Guards that protect members and their data while the engine runs.

They work even in a program that skips the review, which is the set of checks before an update.
"""
