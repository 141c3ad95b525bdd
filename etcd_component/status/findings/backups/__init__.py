"""Findings on backups."""
