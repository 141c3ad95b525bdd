"""Coordinating restarts: which member may stop or pause now, and moving the leadership."""
