"""The probe of why etcd last exited.

It reads the journal, because the unit's state loses that information at a restart.
"""

from __future__ import annotations

import re
import time
from dataclasses import replace
from typing import TYPE_CHECKING

from etcd_component.agent.probes import crash
from etcd_component.agent.system import systemd
from etcd_component.shared.diagnosis.machine_readings import (
    EXITED,
    OUT_OF_MEMORY,
    SIGNALLED,
    STOPPED,
    EtcdExit,
)

if TYPE_CHECKING:
    from collections.abc import Iterable

    from etcd_component.agent.probes.target import ProbeTarget

_SETTLED = 10
"""Seconds after its last exit from which a starting etcd counts as waiting for its peers.

Before that, it counts as still failing.
"""
_EXIT = re.compile(r"Main process exited, code=(\w+), status=(\d+)/(\S+)")
_SUCCESS = re.compile(r": (Deactivated successfully|Succeeded)\.")
_SYSTEMDS_OWN = 200
"""The lowest of systemd's own exit statuses.

Such a status means that systemd could not start the program, and the name of the status says why.
"""


def observe(target: ProbeTarget) -> EtcdExit:
    """Return the last exit of an etcd that is down, or that systemd has restarted by itself."""
    name = target.paths.unit
    unit = systemd.show_or_refuse(name) if target.is_member else None
    if unit is None or (unit.is_active and not unit.restarts):
        return EtcdExit()
    last = read(systemd.events(name), time.monotonic())
    is_new_process = unit.is_starting and (last.age >= _SETTLED or not unit.restarts)
    if unit.is_active or is_new_process:
        return replace(last, is_overcome=True) if unit.restarts else EtcdExit()
    # Ignore the errors of an etcd that was stopped afterwards: they may have been fixed since.
    last_words = "" if unit.active == "inactive" else crash.find_in_journal(name).text
    hit_start_limit = last.hit_start_limit and unit.active == "failed"
    return replace(last, last_words=last_words, hit_start_limit=hit_start_limit, unit=name)


def read(events: Iterable[tuple[float, str]], now: float) -> EtcdExit:
    """Return the last exit in systemd's messages about a unit, each given with its time."""
    last, is_requested, is_automatic = EtcdExit(), False, False
    for when, message in events:
        age = int(now - when)
        if message.startswith("Starting "):
            is_requested = is_automatic = False
            last = replace(last, hit_start_limit=False)
        elif "Scheduled restart job" in message:
            is_automatic = True
        elif "Start request repeated too quickly" in message:
            last = replace(last, hit_start_limit=True)
        elif is_automatic or is_requested:
            continue  # A restart logs a stop too, and a stop may end with a signal.
        elif message.startswith(("Stopping ", "Stopped ")):
            last, is_requested = EtcdExit(STOPPED, age=age), True
        elif "result 'oom-kill'" in message:
            last = EtcdExit(OUT_OF_MEMORY, age=age)
        elif exited := _EXIT.search(message):
            code, number, name = exited.groups()
            status = f"{number}/{name}" if int(number) >= _SYSTEMDS_OWN else number
            last = (
                EtcdExit(EXITED, status, age)
                if code == "exited"
                else EtcdExit(SIGNALLED, name, age)
            )
        elif _SUCCESS.search(message):
            # systemd logs no exit status for a clean exit, and does not start etcd again. Record
            # the exit from its message of success.
            last = EtcdExit(EXITED, "0 or on a signal such as TERM", age)
    return last
