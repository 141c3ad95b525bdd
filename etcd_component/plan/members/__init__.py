"""The plan of which members bootstrap, join, restart, move or leave, and its checks."""
