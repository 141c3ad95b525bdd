"""The upgrade to a later patch release during an adoption, which restarts each member anyway.

It applies only to members that another tool, such as Pigsty, has installed.
"""

from collections.abc import Collection, Iterator
from dataclasses import replace

from etcd_component.advice import clients
from etcd_component.advice.remedy import Edit, EditKind, Remedy
from etcd_component.advice.text import Text
from etcd_component.etcd_api.versions import lists_members_without_login, numbers
from etcd_component.inventory.running import running_release
from etcd_component.model import Cluster, Settings, releases
from etcd_component.model.errors import InvalidValue
from etcd_component.shared.adoption.adoption_release import can_switch
from etcd_component.shared.adoption.found import Found, oldest_version
from etcd_component.shared.machine.finding import MachineFinding
from etcd_component.text.words import join_words


def with_upgrade(cluster: Cluster, members: Collection[Found]) -> Cluster:
    """Return the cluster, with any upgrade to the declared version recorded in its adoption.

    Raises InvalidValue if the members need an upgrade, and the inventory names none that works.
    """
    if all(found.installed for found in members):
        return cluster
    settings, oldest = cluster.settings, oldest_version(members)
    running = sorted({found.version for found in members}, key=numbers)
    if not settings.version_is_default and all(can_switch(v, settings.version) for v in running):
        assert settings.adoption is not None
        former = "" if oldest == settings.version else oldest
        adoption = replace(settings.adoption, version=settings.version, upgraded_from=former)
        return replace(cluster, settings=replace(settings, adoption=adoption))
    proposed = running_release.propose(members)
    if proposed == oldest:
        return cluster
    first = f", but {clients.BEFORE_UPGRADE}" if lists_members_without_login(oldest) else ""
    raise InvalidValue(
        f"it runs etcd {join_words(running)}, so its adoption must upgrade it to a later release of"
        " the same minor version",
        Text(
            'set {etcd_version:"{proposed}"}{checksums}{first}',
            proposed=proposed,
            checksums=releases.and_checksums(proposed),
            first=first,
        ),
    )


def problems(settings: Settings, found: Found) -> Iterator[MachineFinding]:
    """Yield the reasons why the new release cannot be installed beside a member's current one."""
    version = settings.version
    if found.installed or found.version == version or not can_switch(found.version, version):
        return
    if settings.install not in {"archive", "upload"}:
        yield MachineFinding(
            Text(
                "the adoption upgrades etcd to {version}, and with {etcd_install:{install}} that"
                " would replace the program which a member goes back to if it fails",
                version=version,
                install=settings.install,
            ),
            Remedy(
                "set {install} to archive or upload", install=Edit("etcd_install", EditKind.SET)
            ),
        )
    elif not settings.archive_sha256:
        problem = f"the adoption upgrades etcd to {version}, whose checksum is unknown"
        yield MachineFinding(problem, releases.missing_checksums_remedy(version))
