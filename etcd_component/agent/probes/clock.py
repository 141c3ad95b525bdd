"""The probe of the node's clock."""

from __future__ import annotations

import time
from typing import TYPE_CHECKING

from etcd_component.shared.diagnosis.machine_readings import Clock

if TYPE_CHECKING:
    from etcd_component.agent.probes.target import ProbeTarget


def observe(_target: ProbeTarget) -> Clock:
    """Return the current time."""
    return Clock(time.time())
