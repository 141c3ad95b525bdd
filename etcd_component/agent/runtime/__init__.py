"""The code that runs every command of the agent, and the files that record this machine's state."""
