"""Certificates: reading them, and whether they may serve as logins."""
