"""Plans the monitor of a stack."""
