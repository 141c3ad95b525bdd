"""Values for what an update does to settings, zones and timers, and if it backs up first."""

from collections.abc import Mapping
from dataclasses import dataclass
from enum import Enum, auto


class Switch(Enum):
    """An update does one of these to an optional feature. None stands for no change."""

    ON = auto()
    OFF = auto()
    RECONFIGURE = auto()

    @classmethod
    def between(cls, before: object, after: object) -> "Switch | None":
        """Compare the settings of a feature, which are empty while it is off."""
        if before and after:
            return None if before == after else cls.RECONFIGURE
        if before:
            return cls.OFF
        return cls.ON if after else None


@dataclass(frozen=True, slots=True)
class ProxyPlan:
    """The update changes the proxy's URL, or else what goes with the same URL."""

    url: Switch | None
    changes_exemptions: bool = False
    changes_login: bool = False


@dataclass(frozen=True, slots=True)
class SettingsPlan:
    """The update changes these settings. The cluster's model has their new values."""

    lifts_safeguard: bool
    changes_rm_data: bool
    changes_rm_pkg: bool
    changes_final_snapshot: bool
    changes_checksum: bool
    """An installed binary is not downloaded again, so only new members and repairs notice it."""
    changes_token_kind: bool
    narrows_tls: bool
    """A handshake that the members accept now may fail afterwards."""
    pigsty_paths: Switch | None
    proxy: ProxyPlan
    services: Mapping[str, Mapping[str, Switch]]
    """For each instance that is not lost, the changes to services that have an announcement."""
    with_other_source: frozenset[str]
    """The members that keep their version, and check their binary against another source."""


@dataclass(frozen=True, slots=True)
class ZonesPlan:
    """The update assigns zones, and tells the nodes which voters to prefer as leader."""

    reassigned: tuple[str, ...]
    """The instances that get another zone."""
    changes_leader_zone: bool
    preferred_leaders: tuple[str, ...]
    """Lost voters stay in this list, so that marking one changes nothing on the other nodes."""
    outdated_nodes: frozenset[str]
    """The update writes or removes that list on the nodes of these instances."""


@dataclass(frozen=True, slots=True)
class TimerChange:
    """The update turns a timer on or off, or gives it other settings."""

    switch: Switch | None
    settings: tuple[str, ...]
    """The settings that get a new value."""


@dataclass(frozen=True, slots=True)
class TimersPlan:
    """The update does this to the timers for backups and defragmentation."""

    backup: TimerChange
    defrag: TimerChange
    ends_encryption: bool
    unavailable_backups: tuple[str, ...]
    """The voters that are lost or removed, and with them the backups on their disks."""


@dataclass(frozen=True, slots=True)
class BackupFirstPlan:
    """Voters take a backup before an edit that is hard to undo."""

    is_due: bool
    """The update has such an edit, and a voter has yet to take its backup."""
    further_voters: frozenset[str]
    """After the first voter has stored it in all targets, these keep one on their own disks."""
    deferred: frozenset[str]
    """If the step of such an instance is new, it need not run in this update."""
