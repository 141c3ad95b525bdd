"""Findings on disks, clocks and the network."""
