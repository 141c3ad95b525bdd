"""A member's backup settings: a JSON document that `pulumi up` installs."""

from __future__ import annotations

import json
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

from etcd_component.advice.remedy import UP, Edit, EditKind, Remedy
from etcd_component.advice.text import Text
from etcd_component.shared.backups.backup import Keep
from etcd_component.shared.io import files
from etcd_component.shared.io.output import refuse, refusing

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from etcd_component.shared.machine.paths import Paths

SCHEMA = 1


@dataclass(frozen=True)
class BackupSettings:
    """Where backups go and how often."""

    stack: str
    """The short ID of the stack, with which the names of its backups end."""
    every: int
    """Seconds between two backups."""
    verify_every: int
    """Seconds between two verifications by a restore; 0: never."""
    tick: int
    """Seconds between two checks whether a backup is due."""
    rank: int
    """The member's position among the voters. The first takes the backups unless it fails."""
    voters: int
    keep: Keep
    recipients: tuple[str, ...]
    """Public keys of age. Empty: backups are not encrypted."""
    root_password_generation: int
    """The current generation of root's password, which each backup's manifest records."""
    login: Mapping[str, str] = field(repr=False)
    """`name` and `password` of a user who may take snapshots."""
    targets: Mapping[str, Mapping[str, Any]] = field(repr=False)
    """The places that backups go to, by name, each as the arguments of its `open_store`."""
    local_only: Sequence[str] = ()
    """The directories of targets that must not be on a network share."""

    @property
    def directories(self) -> dict[str, str]:
        """The targets that are directories of this machine, by name."""
        targets = self.targets.items()
        return {name: each["directory"] for name, each in targets if each["kind"] == "directory"}

    @classmethod
    def parse(cls, text: str) -> BackupSettings:
        """Parse the settings. Raises ValueError for another schema or a missing value."""
        try:
            document = json.loads(text)
            if document.pop("schema") != SCHEMA:
                raise ValueError("it has another schema")
            keep = Keep(**document.pop("keep"))
            return cls(keep=keep, recipients=tuple(document.pop("recipients")), **document)
        except (KeyError, TypeError, AttributeError) as error:
            raise ValueError(f"it lacks a value or has an unknown one: {error}") from None

    @classmethod
    def find(cls, paths: Paths) -> BackupSettings | None:
        """Read the settings, or return None if the cluster has none or they are unreadable."""
        try:
            return cls.parse(files.read_text(paths.backup_settings))
        except ValueError:
            return None

    @classmethod
    def load(cls, paths: Paths) -> BackupSettings:
        """Read the settings. Raises Refusal if the cluster has none or they are unreadable."""
        text = files.read_text(paths.backup_settings)
        if not text:
            refuse(
                Text(
                    "cluster {cluster} has no backups on this machine; set {etcd_backup} in the"
                    " {inventory} and run {pulumi:up}",
                    cluster=paths.cluster,
                )
            )
        advice = Remedy(
            "Raise {repair} on this {host} and run {up}",
            repair=Edit("etcd_repair", EditKind.RAISE),
            up=UP,
        )
        with refusing(ValueError, f"{paths.backup_settings} cannot be read", advice):
            return cls.parse(text)
