"""The `etcd_version` for the adoption of running members. Pure."""

from collections.abc import Collection

from etcd_component.advice import clients
from etcd_component.etcd_api.versions import (
    lists_members_for_root_only,
    lists_members_without_login,
    minor_of,
    numbers,
)
from etcd_component.model import releases
from etcd_component.shared.adoption.found import Found, oldest_version


def proposed(members: Collection[Found]) -> str:
    """The newest release that runs; if that is unsuitable, the newest of its minor version.

    Members of another stack go back to the oldest, which ends a half-done change of the version.
    """
    if all(found.installed for found in members):
        return oldest_version(members)
    newest = max((found.version for found in members), key=numbers)
    locks_patroni_out = newest != oldest_version(members) and lists_members_for_root_only(newest)
    if not releases.why_too_old(newest) and not locks_patroni_out:
        return newest
    return releases.newest(minor_of(newest)) or newest


def note(members: Collection[Found]) -> str:
    """The comment of an inventory whose release is an upgrade; else empty."""
    oldest, version = oldest_version(members), proposed(members)
    if oldest == version:
        return ""
    text = f"The adoption upgrades etcd from {oldest} to {version}."
    if lists_members_without_login(oldest) and not lists_members_without_login(version):
        text += f"\nFor that, {clients.BEFORE_UPGRADE}."
    return text
