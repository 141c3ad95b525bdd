"""Messages and remedies as values, which are put into words last.

The agent uses this package too, so it needs only the standard library of Python 3.9.
"""
