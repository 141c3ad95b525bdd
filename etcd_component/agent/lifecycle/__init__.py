"""Membership: an instance joins, is restarted safely, and leaves."""
