"""Observations of machines: whether they are up, and which instances, data and units they have."""
