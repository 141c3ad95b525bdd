"""Checks of values against each other, and warnings about valid ones."""
