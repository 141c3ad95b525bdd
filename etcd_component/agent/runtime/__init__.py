"""The frame in which every command runs, and the files that record this machine's state."""
