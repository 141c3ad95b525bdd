"""Findings on PostgreSQL's troubles. The `member` of each finding is a scope's name."""
