"""Putting an instance on a machine, and taking it off again."""
