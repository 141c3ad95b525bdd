"""Reads what the stack declares, and queries its members and nodes."""
