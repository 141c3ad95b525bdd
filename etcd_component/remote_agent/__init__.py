"""Pack the agent into one file, build the commands that run it, and call it over SSH."""
