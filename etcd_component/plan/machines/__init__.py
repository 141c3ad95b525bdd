"""Decides how machines are claimed, and judges those that are new, replaced or down."""
