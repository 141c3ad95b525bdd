"""The backups that stay when data is deleted: where they are, and how to delete them.

No removal deletes a backup, because it may be the only copy. The preview, the command `destroy` and
the node's uninstall all say so with these sentences.
"""

from __future__ import annotations

import shlex
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

_LATER = "the uninstall prints how to delete them"


@dataclass(frozen=True)
class Locations:
    """Where the backups of a cluster are. It has no secrets."""

    cluster: str
    stack: str = ""
    """The short ID of the stack, with which the names of its backups end; empty if unknown."""
    directories: Sequence[str] = ()
    """The directories on the nodes."""
    offsite: Sequence[str] = ()
    """The addresses of the S3 and SFTP targets."""

    @classmethod
    def of(cls, cluster: str, stack: str, targets: Iterable[Mapping[str, Any]]) -> Locations:
        """Return the locations of targets, which are given as the arguments of `open_store`."""
        directories, offsite = [], []
        for each in targets:
            if each["kind"] == "directory":
                directories.append(each["directory"])
            elif each["kind"] == "s3":
                parts = (each.get(field, "") for field in ("url", "bucket", "prefix"))
                offsite.append("/".join(part.strip("/") for part in parts if part))
            elif each["kind"] == "sftp":
                offsite.append(f"{each['user']}@{each['host']}:{each['directory']}")
        return cls(cluster, stack, directories, offsite)

    @property
    def pattern(self) -> str:
        """A glob of the backups' files that matches those of no other cluster or stack.

        The name of a cluster has no capital, so the `T` of the time fixes where that name ends.
        """
        return f"{self.cluster}-????????T*-{self.stack}.*"

    def describe_directory(self, directory: str, nodes: str, *, may_be_shared: bool) -> str:
        """Return a sentence without its period on the backups in a directory of these nodes.

        `may_be_shared` is whether members that go on running may use the same files.
        """
        where = f"Backups stay in {directory} on {nodes}"
        if not self.stack:
            return f"{where}; {_LATER}"
        unless = " unless other members share that directory," if may_be_shared else ""
        # Unlike a glob of the shell, `find` also works with sudo. The slash follows a link.
        start = shlex.quote(f"{directory.rstrip('/')}/")
        command = f"find {start} -maxdepth 1 -name {shlex.quote(self.pattern)} -delete"
        return f"{where}; to delete them,{unless} run there as root: `{command}`"

    def describe_offsite(self, *, cluster_stays: bool) -> list[str]:
        """Return a sentence without its period on the S3 and SFTP targets, if there are any."""
        if not self.offsite:
            return []
        where = " and ".join(self.offsite)
        if cluster_stays:
            return [f"The cluster keeps its backups in {where}"]
        how = f"to delete them, remove the files named `{self.pattern}`" if self.stack else _LATER
        return [f"Backups stay in {where}; {how}"]
