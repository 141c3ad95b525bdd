"""The member on this machine: its software, files and data, its start and its stop."""
