"""The plan for the monitor of a stack."""
