"""Opening the storage behind a backup target: a local directory, or a remote server."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING, Any

from etcd_component.agent.backup import directory_store
from etcd_component.shared.backups.stores import Store, open_off_site

if TYPE_CHECKING:
    from collections.abc import Mapping


def open_store(target: Mapping[str, Any]) -> Store:
    """Return the store that a target describes, without connecting to it. Raises StoreError."""
    if target.get("kind") == "directory":
        return directory_store.DirectoryStore(Path(target["directory"]))
    return open_off_site(target)
