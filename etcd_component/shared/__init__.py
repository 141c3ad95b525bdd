"""Code that the agent and the Pulumi program share. Standard library only, Python 3.9 or newer."""
