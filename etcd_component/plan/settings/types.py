"""Values for what an update does to settings, zones and timers, and whether it backs up first."""

from collections.abc import Mapping
from dataclasses import dataclass
from enum import Enum, auto


class Switch(Enum):
    """What an update does to an optional feature. None stands for no change."""

    ON = auto()
    OFF = auto()
    RECONFIGURE = auto()

    @classmethod
    def between(cls, before: object, after: object) -> "Switch | None":
        """Return how a feature changes, or None. Its settings are empty while it is off."""
        if before and after:
            return None if before == after else cls.RECONFIGURE
        if before:
            return cls.OFF
        return cls.ON if after else None


@dataclass(frozen=True, slots=True)
class ProxyPlan:
    """The change of the proxy's URL, or else of the exemptions and login for the same URL."""

    url: Switch | None
    changes_exemptions: bool = False
    changes_login: bool = False


@dataclass(frozen=True, slots=True)
class SettingsPlan:
    """The settings that the update changes. The cluster's model has their new values."""

    blocks_destroy: bool
    """After the update, the engine refuses to delete the cluster."""
    lifts_safeguard: bool
    """The update ends the protection that `etcd_safeguard: true` gave the members."""
    lifts_default_safeguard: bool
    """`etcd_safeguard: false` ends the protection that a cluster in use has by default."""
    changes_rm_data: bool
    changes_rm_pkg: bool
    changes_final_snapshot: bool
    changes_checksum: bool
    """The checksum of etcd's archive changes.

    An installed binary is not downloaded again, so only new members and repairs use the new
    checksum.
    """
    changes_token_kind: bool
    narrows_tls: bool
    """The TLS versions or cipher suites are narrowed, so a client's handshake may fail."""
    pigsty_paths: Switch | None
    proxy: ProxyPlan
    services: Mapping[str, Mapping[str, Switch]]
    """The changes of services that the preview announces, for each instance that is not lost."""
    with_other_source: frozenset[str]
    """The members that keep their version, but get another install method or archive URL.

    They check their installed binary against that source.
    """


@dataclass(frozen=True, slots=True)
class ZonesPlan:
    """The changes of zones, and of the voters that the nodes prefer as leader."""

    reassigned: tuple[str, ...]
    """The instances that get another zone."""
    changes_leader_zone: bool
    preferred_leaders: tuple[str, ...]
    """The voters to prefer as leader.

    Lost voters stay in this list, so that marking one as lost changes nothing on the other nodes.
    """
    outdated_nodes: frozenset[str]
    """The instances on whose nodes the update writes or removes `preferred_leaders`."""


@dataclass(frozen=True, slots=True)
class TimerChange:
    """How the update changes a timer: on, off, or with other settings."""

    switch: Switch | None
    settings: tuple[str, ...]
    """The settings that get a new value."""


@dataclass(frozen=True, slots=True)
class Pruning:
    """The targets in which new settings delete backups that were kept so far."""

    shortened: tuple[str, ...] = ()
    """The targets that get a shorter retention."""
    resumed: tuple[str, ...] = ()
    """The targets that had `prune: false`. The next backup prunes them."""
    is_immediate: bool = False
    """Whether the update prunes `shortened` itself. Otherwise the next backup does."""


@dataclass(frozen=True, slots=True)
class TimersPlan:
    """What the update does to the timers for backups and defragmentation."""

    backup: TimerChange
    defrag: TimerChange
    ends_encryption: bool
    pruning: Pruning
    unavailable_backups: tuple[str, ...]
    """The voters that are lost or removed, so the backups on their disks are unavailable."""


@dataclass(frozen=True, slots=True)
class BackupFirstPlan:
    """The backup that voters take before an edit that is hard to undo."""

    is_due: bool
    """The update changes etcd's version or the CAs, and a voter has yet to take its backup."""
    further_voters: frozenset[str]
    """The voters after the first that also keep a backup on their own disks.

    They take it after the first voter has stored its backup in all backup destinations.
    """
    deferred: frozenset[str]
    """The instances whose backup resource, if it is new, is created without taking a backup.

    Such a resource takes its first backup when a later update changes it.
    """
