"""The releases with which a member of another tool can be adopted."""

from __future__ import annotations

from etcd_component.etcd_api.versions import minor_of, older


def can_switch(running: str, desired: str) -> bool:
    """Whether the restart of an adoption may take a member from one release to the other.

    The releases of a minor version share their data format, so the former unit can take it back.
    """
    return minor_of(running) == minor_of(desired) and not older(desired, running)
