"""Observations of machines and files that a preview or an update makes before it registers."""
