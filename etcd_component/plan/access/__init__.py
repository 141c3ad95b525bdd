"""The plan for users, roles and logins, and what an update asks of clients."""
