"""Turns among the members: who may stop or pause now, and moving the leadership in a turn."""
