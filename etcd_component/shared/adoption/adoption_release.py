"""The releases with which a member of another tool can be adopted."""

from __future__ import annotations

from etcd_component.etcd_api.versions import is_older, minor_of


def can_switch(running: str, desired: str) -> bool:
    """Return whether an adoption may restart a member with the `desired` release.

    That must be the running release or a later patch of it. The releases of a minor version share
    their data format, so the former unit can still take the member back.
    """
    return minor_of(running) == minor_of(desired) and not is_older(desired, running)
