"""Findings on what the stack has installed on a node: files, units and services."""
