"""Findings on a cluster as a whole."""
