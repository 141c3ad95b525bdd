"""This package reads what the stack declares, and queries its members and nodes."""
