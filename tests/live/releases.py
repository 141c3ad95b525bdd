"""The variables with which a stack runs one of the lab's releases of etcd."""

from __future__ import annotations

import pytest

from dev.lab import Lab
from dev.lab.releases import PINNED, PREVIOUS

with_and_without_peer_timeouts = pytest.mark.parametrize("version", [PREVIOUS, PINNED])


def pinned(lab: Lab, version: str) -> dict[str, str]:
    """Serve a release, and name it with its checksum."""
    lab.add_release(version)
    checksum, _ = (lab.home / f"archive/v{version}/SHA256SUMS").read_text().split()
    return {"etcd_version": version, "etcd_archive_sha256": checksum}
