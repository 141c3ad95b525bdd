"""Messages and remedies as structured values, which are worded for their reader when printed.

The agent on the nodes uses this package too, so it may use only the standard library of Python 3.9.
"""
