"""Matching of `etcd_accept_demotion`, which names the scopes that may lose their primary."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterable


def is_accepted(prefix: str, accepted: Iterable[str]) -> bool:
    """Return whether an entry, such as `/pg/main/` or `main`, names the scope with this prefix.

    The entry for a Citus cluster includes its groups.
    """
    own = prefix.rstrip("/")
    paths = {own, re.sub(r"(?<=.)(/[^/]+)/\d+$", r"\1", own)}
    names = [entry.rstrip("/") for entry in accepted]
    return any(path == name or path.endswith(f"/{name}") for path in paths for name in names)
