"""The file that records the owner of a data directory."""

from __future__ import annotations

OWNER_FILE = ".etcd-node"
"""The name of the file that records a data directory's owner and format."""


def names_instance(record: dict[str, str], cluster: str, name: str, owner: str) -> bool:
    """Return whether an owner file names this instance, and the member has not left."""
    recorded = tuple(record.get(key, "") for key in ("cluster", "name", "owner", "left"))
    return recorded == (cluster, name, owner, "")
