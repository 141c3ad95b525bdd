"""Findings on half-done operations."""
