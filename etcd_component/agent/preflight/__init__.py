"""Read-only checks of whether this machine can run a member."""
