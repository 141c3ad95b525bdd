"""Follows the cluster's data through restores: which data must be there, at which revision."""

from __future__ import annotations

import base64
import itertools
import re
from collections.abc import Iterable
from pathlib import PurePosixPath

from dev.walk.invariants import Violation, require
from dev.walk.model import Cluster
from dev.walk.operations.base import Source
from dev.walk.site import Site

_MARK = "/mark"
"""A key that shows which data the cluster has."""


class Data:
    """What the walk knows about the data."""

    def __init__(self, site: Site) -> None:
        """Nothing is known yet."""
        self._site = site
        self._marks = (f"mark-{number}-of-the-walk" for number in itertools.count())
        self.revision = 0
        """The highest one that was seen."""
        self._source = ""
        """The `from` that repeats the last restore."""
        self._expected = self._replaced = ""
        """The marks that the last restore brings back and replaces."""

    def check_revision(self) -> None:
        """Revisions never fall. Raises Violation."""
        revision = self._site.etcdctl.json("get", _MARK)["header"]["revision"]
        if revision < self.revision:
            raise Violation("revisions never fall", f"{revision} after {self.revision}")
        self.revision = revision

    def mark(self) -> str:
        """Write a value that no earlier data has, and return it."""
        self._replaced = next(self._marks)
        self._site.etcdctl("put", _MARK, self._replaced)
        self.check_revision()
        return self._replaced

    def mark_for_restore(self) -> None:
        """The next restore must bring back the present data."""
        self._expected = self.mark()

    def prepare(self, source: Source, after: Cluster) -> Cluster:
        """Create the source of a restore. Returns the inventory with its real name."""
        if source is Source.FORMER:
            self._expected, self._source = self._replaced, after.variables["etcd_restore"]["from"]
        elif source is not Source.SAME:
            self.mark_for_restore()
        if source is Source.FILE:
            self._source = str(self._site.save_snapshot(f"snapshot-{self._expected}.db"))
        elif source in {Source.BACKUP, Source.LATEST}:
            stored = re.findall(r"(\S+) is stored", self._site.stack.action("backup"))
            assert stored
            self._source = stored[-1]
        return after if source.is_newest else after.restoring_from(self._source)

    def fetch_final_snapshot(self, nodes: Iterable[int], printed: str) -> str:
        """Copy the final snapshot with the highest revision, as the manual says; its path.

        Raises Violation unless each node has a verified one that the destroy has named.
        """
        snapshots = []
        for node in nodes:
            present = self._site.shell(node, "find /var/backups/etcd -type f || :").split()
            named = [file for file in present if f"final snapshot is {file}" in printed]
            if not (named and (revision := re.search(r"-r(\d+)\.db$", named[0]))):
                raise Violation("final snapshot", f"the node has {present} after:\n{printed}")
            snapshots.append((int(revision[1]), node, named[0]))
        _, node, newest = max(snapshots)
        copy = self._site.directory / f"final-{self._expected}.db"
        copy.write_bytes(base64.b64decode(self._site.shell(node, f"base64 {newest}")))
        return str(copy)

    def check_restored(self) -> None:
        """The marked data is back. Raises Violation."""
        actual = self._site.etcdctl("get", _MARK, "--print-value-only")
        require("restored data", actual, self._expected)
        self.check_revision()

    def check_backup_of_replaced(self, nodes: Iterable[int]) -> None:
        """A listed backup on one of these nodes has the mark of the replaced data.

        Its revision would prove little, because Patroni writes until the members stop.
        Raises Violation.
        """
        search = f"grep -lsF {self._replaced} /var/backups/etcd/*.db || :"
        files = [file for node in nodes for file in self._site.shell(node, search).split()]
        listed = self._site.stack.action("backups")
        if not any(PurePosixPath(file).stem in listed.split() for file in files):
            raise Violation("backup before a restore", f"none has {self._replaced}:\n{listed}")
