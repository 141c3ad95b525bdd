"""A state in a local directory, which a full disk can destroy.

Pulumi writes each state to a temporary file, and renames that over the previous state even if the
write has failed. Its next save copies the cut-off file onto `.bak`, and its history gets a copy
only at the end of an update. So this package keeps the last whole state, and puts it back.
"""
