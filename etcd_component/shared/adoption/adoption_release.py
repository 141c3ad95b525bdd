"""The releases of etcd to which an adoption may switch a member that another tool installed."""

from __future__ import annotations

from etcd_component.etcd_api.versions import is_older, minor_of


def can_switch(running: str, desired: str) -> bool:
    """Return whether an adoption may restart a member with the `desired` release.

    `desired` must be the running release or a later patch of it. The releases of a minor version
    share their data format, so the previous binary can still run the member if the adoption is
    undone.
    """
    return minor_of(running) == minor_of(desired) and not is_older(desired, running)
