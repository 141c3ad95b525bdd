"""Findings on operations that a failed or interrupted update has left half done."""
