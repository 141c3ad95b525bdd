"""Backups of a cluster: when they are taken, where they go, and how long they stay."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from types import MappingProxyType
from typing import Any, Final, Literal

from etcd_component.etcd_api.auth import ROOT
from etcd_component.model.rbac import User

StoreKind = Literal["directory", "s3", "sftp"]

DIRECTORY: Final = "/var/backups/etcd"
"""Default directory on the nodes."""
METADATA_URL: Final = "http://169.254.169.254"
"""Default address of the instance metadata service: that of AWS."""
USER: Final = "etcd-backup"
"""The user of etcd that takes snapshots."""
RETENTION: Final = ("keep_last", "keep_hourly", "keep_daily", "keep_weekly")
"""The fields of `Backup` that say how many backups are kept."""
_PLACE: Final = ("kind", "url", "bucket", "prefix", "host", "directory")


def place_of(target: Mapping[str, Any]) -> tuple[str, ...]:
    """Return those of a target's fields that say where its backups are."""
    return tuple(target.get(name, "") for name in _PLACE)


@dataclass(frozen=True, slots=True)
class BackupTarget:
    """A place for backups."""

    name: str
    kind: StoreKind
    options: Mapping[str, Any]
    """The settings with which the program on the nodes opens this kind of backup store."""
    secrets: Mapping[str, str] = field(default_factory=lambda: MappingProxyType({}), repr=False)
    """The store's secret settings, such as an S3 secret key or an SFTP private key."""

    @property
    def place(self) -> tuple[str, ...]:
        """Where the backups are. It stays the same if the target is renamed."""
        return place_of({"kind": self.kind, **self.options})


@dataclass(frozen=True, slots=True)
class AgeKey:
    """A key pair of age."""

    recipient: str
    """The public key, `age1...`."""
    identity: str = field(repr=False)
    """The private key, `AGE-SECRET-KEY-1...`."""


@dataclass(frozen=True, slots=True)
class Backup:
    """How a cluster is backed up."""

    every: int = 3600
    """Seconds between two backups."""
    verify_every: int = 86400
    """Seconds between two test restores that verify a backup; 0: never."""
    keep_last: int = 3
    keep_hourly: int = 24
    keep_daily: int = 7
    keep_weekly: int = 8
    recipients: tuple[str, ...] = ()
    """The public age keys for which backups are encrypted, besides the passphrase's key."""
    key: AgeKey | None = None
    """The key pair derived from the passphrase; None without a passphrase."""
    password_generation: int = 1
    """Counter: a higher value generates a new password for the user that takes backups."""
    targets: tuple[BackupTarget, ...] = (
        BackupTarget("local", "directory", MappingProxyType({"directory": DIRECTORY})),
    )
    """The destinations of the backups, sorted by name."""
    allows_plain: bool = False
    """Whether `passphrase: false` lets backups leave the nodes unencrypted."""
    local_only: tuple[str, ...] = ()
    """The directories of targets that a node refuses if they are on a network share."""
    has_unfilled_passphrase: bool = False
    """Whether `key` was derived from the text of an unfilled reference, such as `${NAME}`."""

    @property
    def is_encrypted(self) -> bool:
        """Whether backups are encrypted. Unlike `encrypted_for`, this derives no key."""
        return bool(self.recipients or self.key)

    @property
    def encrypted_for(self) -> tuple[str, ...]:
        """Public keys of age; empty: backups are not encrypted."""
        return (*self.recipients, *((self.key.recipient,) if self.key else ()))

    @property
    def plain_offsite_targets(self) -> tuple[str, ...]:
        """The names of the S3 and SFTP targets, if backups are not encrypted."""
        offsite = (target.name for target in self.targets if target.kind != "directory")
        return () if self.is_encrypted else tuple(offsite)

    @property
    def has_directory(self) -> bool:
        """Whether a target is a directory, in which each node may have its own backups."""
        return any(target.kind == "directory" for target in self.targets)

    @property
    def user(self) -> User:
        """The etcd user that takes snapshots. It has the role root, which snapshots require."""
        return User(USER, (ROOT,), None, self.password_generation)


@dataclass(frozen=True, slots=True)
class Restore:
    """A restore of the whole cluster. One of `backup`, `file`, `survivor` and `kept` is set."""

    number: int
    """The restore's number. A restore runs once, so another restore needs a higher number."""
    source: str = ""
    """The value of `etcd_restore.from`, as the user wrote it."""
    backup: str = ""
    """The name of a backup, or `latest`."""
    file: str = ""
    """The path of a snapshot to restore, on the machine that runs Pulumi."""
    survivor: str = ""
    """The surviving instance whose data the whole cluster is restored from."""
    seed: str = ""
    """The instance that restores the backup, and that the others join; empty: the first voter."""
    keys: tuple[AgeKey, ...] = ()
    """The candidate keys for decrypting an encrypted backup."""
    rm_former_data: bool = False
    """Whether to delete the copies of the replaced data that nodes keep after each restore."""
    kept: str = ""
    """The name of a copy of earlier data on the nodes, such as `member.before-restore-1`."""
    skip_backup: bool = False
    """Whether the current data is replaced without a backup of it."""
    done_on: tuple[str, ...] = ()
    """The instances whose nodes report this restore or a later one as done.

    Set only if Pulumi's state has no record of the restore.
    """
    last_on_nodes: int = 0
    """The highest restore number that any node reports as done; 0 if `done_on` is empty."""
    scopes: tuple[str, ...] = ()
    """The prefixes of Patroni's scopes in the current data and in the data to restore."""
    current_scopes: tuple[str, ...] | None = None
    """Those of `scopes` that are in the current data; None unless most voters still have data."""
