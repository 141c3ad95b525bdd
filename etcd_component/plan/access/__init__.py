"""This package plans users, roles and logins, and finds what an update asks of clients."""
