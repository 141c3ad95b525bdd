"""A client that watches all keys. It may be cancelled, but must never miss a revision silently."""

from __future__ import annotations

import json
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass

from dev.walk.invariants import Violation, require, require_soon
from dev.walk.site import Site

COMPACTED = "required revision has been compacted"


def next_revision(first: int, printed: str) -> int:
    """The revision that a watch from `first` on must get next. Raises Violation at a gap."""
    # The last line may be incomplete.
    for line in printed.split("\n")[:-1]:
        events = json.loads(line)["Events"] or ()
        for revision in dict.fromkeys(event["kv"]["mod_revision"] for event in events):
            require("a watcher gets each revision once", revision, first)
            first += 1
    return first


@dataclass(frozen=True)
class Watch:
    """A running `etcdctl watch`."""

    site: Site
    first: int
    process: subprocess.Popen[str]

    def follow(self, last: int) -> str:
        """Wait until it has got all revisions up to `last`. Returns why it was cancelled before."""
        reasons = []

        def check() -> None:
            has_ended = self.process.poll() is not None
            printed = (self.site.directory / f"watch-{self.first}").read_text()
            if (expected := next_revision(self.first, printed)) > last:
                return
            if not has_ended:
                raise Violation("a watcher catches up", f"it awaits {expected} of {last}")
            assert self.process.stderr
            reasons.append(self.process.stderr.read() or "it has ended")

        require_soon(check)
        return "".join(reasons)


@contextmanager
def watching(site: Site, first: int, *, fails_over: bool = False) -> Iterator[Watch]:
    """Watch from this revision on, at one member unless it `fails_over`.

    With several, etcdctl may log in at one and watch at another, which cancels the watch if it has
    not applied that login yet (etcd#18437).
    """
    etcdctl = site.etcdctl
    endpoints = etcdctl.endpoints if fails_over else etcdctl.endpoints[:1]
    with (
        (site.directory / f"watch-{first}").open("w") as file,
        subprocess.Popen(
            [etcdctl.program, "watch", "", "--prefix", f"--rev={first}", "-w", "json"],
            env=etcdctl.environment | {"ETCDCTL_ENDPOINTS": ",".join(endpoints)},
            stdout=file,
            stderr=subprocess.PIPE,
            text=True,
        ) as process,
    ):
        try:
            yield Watch(site, first, process)
        finally:
            process.kill()
