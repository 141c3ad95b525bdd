"""Installing and removing a member's auxiliary systemd units, such as the backup timer."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_component.agent.system import systemd
from etcd_component.shared.io import files
from etcd_component.shared.machine import paths

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

_TRIGGERS = (".timer", ".socket")


def install(texts: Mapping[str, str]) -> None:
    """Write units by name, and start them now and at each boot. Raises Refusal."""
    start(*write(texts))


def write(texts: Mapping[str, str]) -> list[str]:
    """Write units by name, and remove those with an empty text. Raises Refusal.

    Return the units to `start`: the timers and sockets, or the services if there are neither. The
    caller has made sure that the names are free; see `unit_names.conflicts`.
    """
    for name, text in texts.items():
        if text:
            files.atomic_write(paths.UNITS / name, text)
        else:
            systemd.remove_unit(paths.UNITS / name)
    written = [name for name, text in texts.items() if text]
    return [name for name in written if name.endswith(_TRIGGERS)] or written


def start(*names: str) -> None:
    """Enable and restart units. Raises Refusal."""
    # Enable them even if they are enabled already, because this also reloads systemd.
    systemd.require("enable", "-q", *names)
    systemd.require("restart", *names)


def has_ours(names: Iterable[str]) -> bool:
    """Return whether this agent has written one of these units."""
    return any(files.is_ours(paths.UNITS / name) for name in names)


def remove(names: Iterable[str]) -> bool:
    """Stop and delete units, except foreign ones. Return whether any was deleted.

    Raises Refusal.
    """
    # Timers and sockets go first, or they would start their services again.
    ordered = sorted(names, key=lambda name: not name.endswith(_TRIGGERS))
    removed = [name for name in ordered if systemd.remove_unit(paths.UNITS / name)]
    if removed:
        systemd.require("daemon-reload")
    return bool(removed)
