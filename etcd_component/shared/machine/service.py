"""How etcd runs under systemd."""

from __future__ import annotations

SERVICE_USER = "etcd"
ALONE = "--job-mode=ignore-requirements"
"""Keeps systemd from passing a stop or a restart on to the units that depend on this one.

Only a unit with `BindsTo=` still follows a stop, though not a restart.
"""
