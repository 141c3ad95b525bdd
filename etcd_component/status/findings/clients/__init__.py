"""Findings on the files that clients have."""
