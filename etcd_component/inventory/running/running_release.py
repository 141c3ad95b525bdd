"""Chooses the `etcd_version` with which a stack takes over (adopts) running members.

Nothing here performs I/O.
"""

from collections.abc import Collection

from etcd_component.advice import clients
from etcd_component.etcd_api.versions import (
    has_security_gap,
    lists_members_without_login,
    minor_of,
    numbers,
)
from etcd_component.model import releases
from etcd_component.shared.adoption.found import Found, oldest_version


def propose(members: Collection[Found]) -> str:
    """Return the release that the adoption should give all members.

    That is the release that they run, if all run the same supported one. Otherwise the adoption has
    to upgrade some, so return a release of the same minor version without a known security gap.

    If another stack of this program installed all members, return the oldest running release. The
    adoption then reverts a change of the version that only some members have got.
    """
    if all(found.installed for found in members):
        return oldest_version(members)
    newest = max((found.version for found in members), key=numbers)
    stays = newest == oldest_version(members) and not releases.why_too_old(newest)
    if stays or not has_security_gap(newest):
        return newest
    return releases.secure(minor_of(newest))


def upgrade_note(members: Collection[Found]) -> str:
    """Return the inventory comment that announces an upgrade; empty if there is no upgrade."""
    oldest, version = oldest_version(members), propose(members)
    if oldest == version:
        return ""
    text = f"The adoption upgrades etcd from {oldest} to {version}."
    if version not in releases.published_checksums():
        text += f"\nAdd the checksums that `etcd-cluster checksums {version}` prints."
    if lists_members_without_login(oldest) and not lists_members_without_login(version):
        text += f"\nFor that, {clients.BEFORE_UPGRADE}."
    return text
