"""Becoming root on a machine: sudo's password, settings and refusals."""
