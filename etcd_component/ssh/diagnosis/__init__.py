"""Explanations and advice for a failed login or command."""
