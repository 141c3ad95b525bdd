"""How etcd runs under systemd."""

from __future__ import annotations

SERVICE_USER = "etcd"
ALONE = "--job-mode=ignore-requirements"
"""The option of systemctl that stops or restarts etcd without the units that depend on it.

A unit with `BindsTo=` still stops when etcd is stopped, but not when etcd is restarted.
"""
