"""The file that says whose a data directory is."""

from __future__ import annotations

OWNER_FILE = ".etcd-node"
"""The file in a data directory that has its owner and its format."""


def names_instance(record: dict[str, str], cluster: str, name: str, owner: str) -> bool:
    """Whether an owner file names this instance, and it has not left its cluster."""
    recorded = tuple(record.get(key, "") for key in ("cluster", "name", "owner", "left"))
    return recorded == (cluster, name, owner, "")
