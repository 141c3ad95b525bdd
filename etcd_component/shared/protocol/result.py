"""What a step of an update applied and did. It is printed, so Pulumi keeps it in the state."""

from __future__ import annotations

import hashlib
import json
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, Literal

from etcd_component.shared.io.printable import RESULT_PREFIX, printable

if TYPE_CHECKING:
    from collections.abc import Mapping

VERSION = 1
"""The version of the result's format.

Increase it when a field is renamed, changes its meaning, or is added to existing results.
"""
NOSPACE_ENDED = RESULT_PREFIX + '{"event": "nospace-ended"}'
"""The line that a step prints after it has disarmed NOSPACE.

It is not a field of `Result`, because older releases refuse a state with an unknown field, whereas
they skip such a line.
"""
ACCESS_REMOVED = RESULT_PREFIX + '{"event": "access-removed"}'
"""The line that a step prints if it may have taken away access that no edit has named."""
_LINE = 3000
"""The most characters of JSON in one line. Pulumi's provider hangs at a line of 64 KiB."""


@dataclass
class Result:
    """A step's result, without secrets.

    The fields before `agent` are named after the options of the agent's commands, and hold the
    values that the step was run with.
    """

    rejoin: int = 0
    repair: int = 0
    restored: int = 0
    data: str = ""
    uninstall_removes: tuple[str, ...] = ()
    no_final_snapshot: bool = False
    method: str = ""
    version: str = ""
    url: str = ""
    """The `digest` of the download URL, which may hold a token and so is not stored itself."""
    sha256_amd64: str = ""
    sha256_arm64: str = ""
    revoked: tuple[str, ...] = ()
    """The revoked certificates, each as `CLIENT:GENERATION` or as a serial number."""
    learner: bool = False
    to: str = ""
    remove: bool = False
    change: str = ""
    number: int = 0
    source: str = ""
    request: str = ""
    moved_from: str = ""
    moved_to: str = ""
    move: int = 0
    voters: tuple[str, ...] = ()
    prunes: tuple[str, ...] = ()

    agent: str = ""
    """The SHA-256 of the agent that the step `claim` has installed on the node."""
    member: Literal["", "waiting", "running", "joined"] = ""
    """The member's state after `join`.

    - `waiting`: it bootstraps the cluster, and waits for the other members.
    - `running`: it runs.
    - `joined`: it was added to a running cluster.
    """
    restarted: bool = False
    new_leader: str = ""
    """The member that took over the leadership before this member's restart."""
    all_run_version: bool = False
    """Whether this step's restart completed a change of the minor version."""
    serves: str = ""
    """The source of the data that a restore has brought back, in words for a message."""
    kept_data: bool = False
    """Whether a restore has set former data aside."""
    kept_certificate: str = ""
    """The existing certificate that the step `tls` has kept, as PEM."""
    run: str = ""
    """A random value that makes each run's output unique.

    A Pulumi Command that does not run keeps its previous output, so only a change of this value
    proves a new run.
    """

    def apply(self, options: Mapping[str, Any]) -> None:
        """Copy the options that have a field of the same name."""
        vars(self).update({name: options[name] for name in vars(self).keys() & options})
        self.url = digest(self.url)
        self.revoked = tuple(sorted({entry.partition("=")[0] for entry in self.revoked}))

    @property
    def checksums(self) -> dict[str, str]:
        """The checksums of etcd's archive, by architecture."""
        both = {"amd64": self.sha256_amd64, "arm64": self.sha256_arm64}
        return {arch: checksum for arch, checksum in both.items() if checksum}

    def encode(self) -> str:
        """Return the result as the line before a run's last line, or as several if it is long."""
        text = printable(json.dumps({name: value for name, value in vars(self).items() if value}))
        parts = (text[start : start + _LINE] for start in range(0, len(text), _LINE))
        return "".join(f"result v{VERSION}: {part}\n" for part in parts)


def digest(text: str) -> str:
    """Return a short hash by which texts can be compared, or "" for an empty text."""
    return text and hashlib.sha256(text.encode()).hexdigest()[:12]
