"""This package plans the monitor of a stack."""
