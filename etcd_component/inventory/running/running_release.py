"""Chooses the `etcd_version` with which a stack takes over (adopts) running members.

Nothing here performs I/O.
"""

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


def propose(members: Collection[Found]) -> str:
    """Return the release that the adoption should give all members.

    Usually that is the newest release that a member runs. If that release is too old to be
    supported, or the members would be upgraded to a release that lists members only for root (which
    locks Patroni out), return the newest known release of the same minor version.

    If another stack of this program installed all members, return the oldest running release. The
    adoption then reverts a change of the version that only some members have got.
    """
    if all(found.installed for found in members):
        return oldest_version(members)
    newest = max((found.version for found in members), key=numbers)
    locks_patroni_out = newest != oldest_version(members) and lists_members_for_root_only(newest)
    if not releases.why_too_old(newest) and not locks_patroni_out:
        return newest
    return releases.newest(minor_of(newest)) or newest


def upgrade_note(members: Collection[Found]) -> str:
    """Return the inventory comment that announces an upgrade; empty if there is no upgrade."""
    oldest, version = oldest_version(members), propose(members)
    if oldest == version:
        return ""
    text = f"The adoption upgrades etcd from {oldest} to {version}."
    if lists_members_without_login(oldest) and not lists_members_without_login(version):
        text += f"\nFor that, {clients.BEFORE_UPGRADE}."
    return text
