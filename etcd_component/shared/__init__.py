"""What both the agent and the Pulumi program need. Standard library only, Python 3.9 or newer."""
