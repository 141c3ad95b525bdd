"""What to do about backups that are dated in the future.

No node deletes such backups by itself: a node whose clock is far behind would take good backups for
future ones.
"""

from __future__ import annotations

import shlex
from typing import TYPE_CHECKING

from etcd_component.advice.remedy import Action, Command, Remedy, by_hand

if TYPE_CHECKING:
    from collections.abc import Sequence


def describe_count(count: int) -> str:
    """Return the sentence that `count` backups are dated in the future, with the effect."""
    subject = "1 backup is" if count == 1 else f"{count} backups are"
    return f"{subject} dated in the future, and neither counted as recent nor pruned"


def advise_deletion(
    names: Sequence[str], target: str, directory: str = "", instance: str = ""
) -> Remedy:
    """Return the remedy that deletes the backups from a target, or from `directory` on a node."""
    patterns = [f"{name}.*" for name in names]
    if not directory:
        return by_hand(Action.OTHER, f"delete the files {', '.join(patterns)} in {target}")
    # Wrap the command in `sh -c`, so that root's shell expands the patterns. With `sudo rm`, the
    # user's own shell would have to expand them, and may not read the directory.
    script = f"cd {shlex.quote(directory)} && rm -f {' '.join(patterns)}"
    command = Command(f"sh -c {shlex.quote(script)}", instance)
    return Remedy("run {command} as root on that node", command=command)
