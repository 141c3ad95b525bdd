"""Decides which members found, join, restart, move or leave, and refuses unsafe changes."""
