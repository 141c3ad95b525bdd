"""Checks that compare values with each other, and warnings about valid but unwise values."""
