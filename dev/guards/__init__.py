"""Removes each guard of the agent's actions in turn, and looks for a unit test that fails."""
