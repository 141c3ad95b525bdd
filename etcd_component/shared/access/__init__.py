"""Roles, users and their permissions."""
