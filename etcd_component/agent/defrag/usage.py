"""What fills a database: history, or the keys of which prefixes.

It reads the member's file, because a range request makes etcd load the values into its memory.
"""

from __future__ import annotations

import contextlib
import re
import time
from collections import Counter
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from etcd_component.advice.remedy import DEFRAG, UP, Edit, EditKind, Remedy
from etcd_component.advice.text import Text
from etcd_component.shared.observation.member import ObservedMember
from etcd_component.shared.operations import table
from etcd_component.shared.operations.operations import Operation, Trouble
from etcd_component.shared.restore import database_file
from etcd_component.shared.space import defrag
from etcd_component.shared.values.sizes import format_size

if TYPE_CHECKING:
    from collections.abc import Iterable
    from pathlib import Path


_SECONDS, _KEYS, _PREFIXES, _SHOWN = 20, 500_000, 10_000, 5
_PREFIX = re.compile(rb"/?(?:[^/:]{0,64}[/:]){1,2}|\D{0,32}")
"""Up to two levels, such as `/pg/main/`; of a key without levels, what precedes its first digit."""


@dataclass
class Usage:
    """Bytes of keys and values."""

    live: Counter[bytes] = field(default_factory=Counter)
    """The bytes of the current keys and values, by prefix."""
    history: int = 0
    is_complete: bool = False
    """Whether all revisions were counted. If not, only the newest ones were."""


def count(revisions: Iterable[tuple[bytes, int, bool]]) -> Usage:
    """Add up what `database_file.iter_revisions` yields, within limits of time and memory."""
    usage, end = Usage(), time.monotonic() + _SECONDS
    seen: set[int] = set()
    # etcd may overwrite the pages that are being read. The count then ends early, as incomplete.
    with contextlib.suppress(database_file.Damaged, OSError):
        for key, size, is_deletion in revisions:
            if len(seen) >= _KEYS or time.monotonic() > end:
                return usage
            if is_deletion or hash(key) in seen:
                usage.history += size
            else:
                prefix = match[0] if (match := _PREFIX.match(key)) else b""
                has_room = prefix in usage.live or len(usage.live) < _PREFIXES
                usage.live[prefix if has_room else b""] += size
            seen.add(hash(key))
        usage.is_complete = True
    return usage


def advice(usage: Usage, own: ObservedMember) -> str:
    """Return what fills a file that was just defragmented, and what to do."""
    compact = "`etcd-cluster defrag --compact`"
    quota = Remedy(
        "raise {quota}, run {up} and then {defrag}",
        quota=Edit("etcd_quota", EditKind.RAISE),
        up=UP,
        defrag=DEFRAG,
    )
    largest = ", ".join(
        f"{repr(prefix)[2:-1] or '(other keys)'} {format_size(size)}"
        for prefix, size in usage.live.most_common(_SHOWN)
    )
    part = "" if usage.is_complete else " among the newest keys"
    prefixes = f" The largest prefixes{part}: {largest}." if largest else ""
    # Compare shares instead of absolute sizes, because pages are not filled completely.
    total = usage.history + sum(usage.live.values())
    is_history = usage.history * 5 >= total > 0
    troubles = {Trouble.NOSPACE_HISTORY, *(() if is_history else (Trouble.NOSPACE_LIVE,))}
    decision = table.decide_in_trouble(Operation.DEFRAG, troubles)
    if not decision.is_refused:
        return Text(
            "{usage}, and {history} % of that is history, which {etcd_compaction_retention}"
            " keeps.{prefixes} Drop the history with {compact}; or {quota}",
            usage=defrag.describe_usage(own),
            history=usage.history * 100 // total,
            prefixes=prefixes,
            compact=compact,
            quota=quota,
        )
    return Text(
        "{usage}, for live data.{prefixes} Fix: {fix}",
        usage=defrag.describe_usage(own),
        prefixes=prefixes,
        fix=decision.append_rule(decision.remedy),
    )


def explain(data: Path, own: ObservedMember) -> str:
    """Read the database in a data directory, and return the advice for its member."""
    return advice(count(database_file.iter_revisions(data / "member" / "snap" / "db")), own)
