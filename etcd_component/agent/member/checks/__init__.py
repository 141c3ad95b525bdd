"""The checks that a member could start again, and that it agrees with its peers."""
