"""A backup store in memory."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from etcd_component.shared.backups.backup_names import Listing, listing
from etcd_component.shared.backups.stores import AlreadyThere, Locked, StoreError

if TYPE_CHECKING:
    from pathlib import Path


@dataclass
class MemoryStore:
    """Replaces a store on a disk or a server."""

    where: str = "memory"
    contents: dict[str, bytes] = field(default_factory=dict)
    error: str = ""
    """If set, all requests fail with this error."""
    corrupts: bool = False
    """Whether it stores damaged copies."""
    locked: tuple[str, ...] = ()

    def files(self) -> dict[str, int]:
        if self.error:
            raise StoreError(self.error)
        return {name: len(content) for name, content in self.contents.items()}

    def put(self, name: str, source: Path) -> None:
        self.files()
        if name in self.contents:
            raise AlreadyThere(name)
        self.contents[name] = b"?" if self.corrupts else source.read_bytes()

    def get(self, name: str, target: Path) -> None:
        """Like every store, it never replaces a file."""
        with target.open("xb") as stream:
            stream.write(self.contents[name])

    def remove(self, name: str) -> None:
        if name in self.locked:
            raise Locked(name)
        self.contents.pop(name, None)

    def clean_up(self, _) -> None:
        pass

    @property
    def listing(self) -> Listing:
        return listing("etcd", self.files())
