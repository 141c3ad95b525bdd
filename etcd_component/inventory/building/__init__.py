"""Builds the model from the variables of groups: clusters, their sections, and the monitor."""
