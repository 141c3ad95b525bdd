"""Removes each guard of the agent and the guest in turn, and looks for a unit test that fails."""
