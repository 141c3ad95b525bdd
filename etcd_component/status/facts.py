"""The JSON document that `etcd-node facts` prints about an instance, typed."""

import contextlib
import json
from collections.abc import Mapping
from dataclasses import dataclass, fields
from typing import Any

from etcd_component.etcd_api.errors import UnexpectedAnswer
from etcd_component.etcd_api.members import Member, parse_members
from etcd_component.ssh.errors import InspectionError

__all__ = ["NO_CONFIGURATION", "SCHEMA", "Facts", "parse"]

SCHEMA = 1
NO_CONFIGURATION = "none"
"""The stage of an instance that has no configuration on the node."""


@dataclass(frozen=True, slots=True)
class BackupFacts:
    """What a node knows about a backup target. Times are seconds since 1970, 0 for never."""

    target: str
    every: int
    """Seconds between two backups."""
    verify_every: int
    """Seconds between two verifications; 0 for none."""
    since: int
    """When the settings were last changed."""
    taken: int
    """When the newest backup was taken."""
    verified: int
    """When the newest backup was taken that was restored successfully."""
    error: str
    """Why the last attempt to use the target failed; empty if it succeeded."""
    failed: int = 0
    """When that attempt failed; 0 also where release 0.2 made it."""
    failures: int = 0
    """How many runs in a row have failed."""


@dataclass(frozen=True, slots=True)
class FormerMember:
    """A member that was lost when its cluster was restored."""

    name: str
    client_url: str
    id: int = 0
    """0 if unknown."""


@dataclass(frozen=True, slots=True)
class Facts:
    """See `agent/report/facts.py`. All fields after `stage` are empty if that is `none`."""

    owner: str
    """The stack that claimed the node; empty if none did."""
    program: str
    """SHA-256 of the installed agent; empty if it is missing."""
    stage: str
    """none, not-joined, joining, joined or lost."""
    data: str = ""
    """whole, part or none; empty if the data directory is unknown."""
    missing_mount: str = ""
    """A mount point of /etc/fstab above the data directory that is not mounted."""
    file_system: str = ""
    unit: str = ""
    """The ActiveState of its systemd unit."""
    is_enabled: bool = True
    is_loaded: bool = True
    drop_ins: tuple[str, ...] = ()
    runs_the_files: bool = True
    crash: str = ""
    crash_kind: str = ""
    """The cause: data, machine or unknown; empty without a crash."""
    configuration: str = ""
    """etcd.yaml without the join settings."""
    settings: str = ""
    is_composed: bool = True
    unit_file: str = ""
    ca: str = ""
    """SHA-256, like `certificate`."""
    certificate: str = ""
    revoked: str = ""
    """DER in base64."""
    version: str = ""
    reported: str = ""
    """The version that the linked binary prints; empty if it does not run."""
    exporter: str = ""
    """SHA-256 of its units; `stopped`, or empty if there are none."""
    rejoin: int = 0
    """The value of `etcd_rejoin` at the last rejoin."""
    backups: tuple[BackupFacts, ...] = ()
    """Targets of backups; empty without `etcd_backup`, and on learners."""
    members: tuple[Member, ...] = ()
    """From the peer port of this member; empty if it does not answer."""
    cluster_id: int = 0
    """Of its data; 0 if unknown."""
    restored: int = 0
    """The number of the last restore that it has finished or given up."""
    is_stopped_for_restore: bool = False
    is_fenced: bool = False
    runs_the_fence: bool = True
    left_behind: tuple[FormerMember, ...] = ()
    committed: int = 0
    terms: tuple[tuple[int, int], ...] = ()
    """With `committed`, the Raft log of a member that fails; see `agent.etcd.wal.Log`."""
    writes_only_here: str = ""
    """What shows that it holds writes which the other members lost; empty if nothing does."""


_TYPES = {field.name: field.type for field in fields(Facts)}
_TEXTS = tuple[str, ...]


def document_in(output: str, key: str) -> dict[str, Any]:
    """The last line of a node's output that is a JSON object with this key.

    A login banner and messages of the agent may surround it. Raises InspectionError without one.
    """
    for line in reversed(output.splitlines()):
        with contextlib.suppress(ValueError):
            document = json.loads(line)
            if isinstance(document, dict) and key in document:
                return document
    raise InspectionError("unexpected output from the node")


def parse(output: str) -> Facts:
    """The facts in a node's output. Raises InspectionError if it has none of this version."""
    return _facts(document_in(output, "schema"))


def _facts(document: Mapping[str, Any]) -> Facts:
    try:
        if document["schema"] != SCHEMA:
            raise ValueError
        values = {name: _value(name, document[name]) for name in _TYPES if name in document}
        facts = Facts(**values)
        if facts.stage != NO_CONFIGURATION and not values.keys() >= _TYPES.keys():
            raise ValueError
    except (KeyError, TypeError, ValueError, UnexpectedAnswer):
        raise InspectionError(
            "the agent on the node has another version; run `pulumi up`"
        ) from None
    return facts


def _value(name: str, value: Any) -> Any:
    """A value of the document. Raises ValueError if its type is wrong."""
    type_ = _TYPES[name]
    if name == "members":
        return parse_members(value) if value else ()
    if name == "backups":
        return tuple(BackupFacts(**entry) for entry in value)
    if name == "terms":
        return tuple((int(term), int(first)) for term, first in value)
    if name == "left_behind":
        return tuple(FormerMember(**entry) for entry in value)
    if type_ == _TEXTS and isinstance(value, list) and all(isinstance(text, str) for text in value):
        return tuple(value)
    if type(value) is not type_:
        raise ValueError(name)
    return value
