"""The file that names the preferred leaders: the voters in the zone where the leader should be."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_component.agent.runtime import claim_file
from etcd_component.shared.io import files

if TYPE_CHECKING:
    from collections.abc import Sequence

    from etcd_component.shared.machine.paths import Paths


def write(paths: Paths, names: Sequence[str]) -> None:
    """Record the names, together with the stack that owns the machine."""
    lines = (claim_file.read_holder(paths).owner, *names)
    files.atomic_write(paths.preferred_leaders, "".join(f"{line}\n" for line in lines))


def read(paths: Paths) -> tuple[str, ...]:
    """Return the names; none if another stack has adopted the member since they were written."""
    owner, _, names = files.read_text(paths.preferred_leaders).partition("\n")
    return tuple(names.split()) if names and owner == claim_file.read_holder(paths).owner else ()
