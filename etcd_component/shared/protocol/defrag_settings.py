"""The settings of a member's defragmentation timer: a JSON document that `pulumi up` installs."""

from __future__ import annotations

import json
import time
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from etcd_component.advice.remedy import UP, Edit, EditKind, Remedy
from etcd_component.advice.text import Text
from etcd_component.shared.io import files
from etcd_component.shared.io.output import refuse, refusing
from etcd_component.shared.space.defrag import Rule

if TYPE_CHECKING:
    from collections.abc import Mapping

    from etcd_component.shared.machine.paths import Paths

SCHEMA = 1
_REPAIR = Remedy(
    "Raise {repair} on this {host} and run {up}", repair=Edit("etcd_repair", EditKind.RAISE), up=UP
)


@dataclass(frozen=True)
class DefragSettings:
    """When the member is defragmented, and with which login."""

    rule: Rule
    login: Mapping[str, str] = field(repr=False)
    """`name` and `password` of a user with the role root."""
    by_restart: bool = False
    """Whether to restart the member for a defragmentation.

    Clients such as Kubernetes need that: they keep sending requests to a member that an online
    defragmentation has paused.
    """

    @classmethod
    def parse(cls, text: str) -> DefragSettings:
        """Parse the settings. Raises ValueError for another schema or a missing value."""
        try:
            document = json.loads(text)
            if document["schema"] != SCHEMA:
                raise ValueError("it has another schema")
            by_restart = bool(document.get("by_restart"))
            return cls(Rule(**document["rule"]), dict(document["login"]), by_restart)
        except (KeyError, TypeError) as error:
            raise ValueError(f"it lacks a value or has an unknown one: {error}") from None

    @classmethod
    def load(cls, paths: Paths) -> DefragSettings:
        """Read the settings. Raises Refusal if they are missing or damaged."""
        with refusing(ValueError, f"{paths.defrag_settings} cannot be read", _REPAIR):
            return cls.parse(files.read_text(paths.defrag_settings))


def minute_of_day(time_zone: str, now: float) -> int:
    """Return the minute of the day at `now` (seconds since 1970) in a time zone.

    Raises Refusal for an unknown zone.
    """
    if time_zone == "UTC":
        clock = time.gmtime(now)
    else:
        import datetime as dt
        import zoneinfo

        try:
            clock = dt.datetime.fromtimestamp(now, zoneinfo.ZoneInfo(time_zone)).timetuple()
        except (zoneinfo.ZoneInfoNotFoundError, ValueError, OSError):
            refuse(
                Text(
                    "this machine does not know the time zone {time_zone}; install the package"
                    " tzdata, or change time_zone in {etcd_defrag}, and run {pulumi:up}",
                    time_zone=time_zone,
                )
            )
    return clock.tm_hour * 60 + clock.tm_min
