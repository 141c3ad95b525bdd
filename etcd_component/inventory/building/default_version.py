"""Chooses the etcd release of a cluster that does not set `etcd_version`.

An existing cluster keeps the release that it runs, and a new cluster gets the default.
"""

from dataclasses import replace

from etcd_component.inventory.stack_config import BuildContext
from etcd_component.model import Settings, releases
from etcd_component.model.errors import Diagnostics


def choose(cluster: str, location: str, context: BuildContext, diagnostics: Diagnostics) -> str:
    """Return the version for a cluster whose inventory sets none."""
    if kept := context.previous.cluster(cluster).kept_release:
        with diagnostics.at(f"{location}.vars.etcd_version"):
            return releases.require_supported(kept.version)
    return releases.default()


def alternative(cluster: str, settings: Settings, context: BuildContext) -> str | None:
    """Return a secure release with a checksum that could replace the configured one, if any."""
    secure = releases.secure(settings.minor, context.checksums)
    if secure in context.checksums:
        return secure
    running = context.previous.cluster(cluster).release
    is_within_reach = running is None or releases.can_change_to_default(running.version)
    return releases.default() if is_within_reach else None


def is_adopted(cluster: str, settings: Settings, context: BuildContext) -> bool:
    """Return whether the version comes from an existing cluster that the stack takes over.

    That holds while the takeover (adoption) is unfinished, and afterwards while the configured
    version is the version that the adoption found.
    """
    if settings.adopt and not context.previous.cluster(cluster).adoption.is_finished:
        return True
    recorded = context.previous.cluster(cluster).adoption.found
    return recorded is not None and recorded.version == settings.version


def with_recorded_checksums(cluster: str, context: BuildContext) -> BuildContext:
    """Return the context with the state's checksums of the running release added.

    The cluster can then keep that release, even if `checksumsFile` has stopped listing it.
    """
    kept = context.previous.cluster(cluster).kept_release
    if kept is None or not kept.checksums:
        return context
    known = context.checksums.get(kept.version)
    if (
        kept.version in releases.second_hand_sources()
        and known == releases.published_checksums()[kept.version]
    ):
        # The project's checksums of this release are not from etcd's own SHA256SUMS, and the user
        # may have built the running archive. So prefer the state's checksums if they differ.
        known = known if kept.checksums.items() <= known.items() else None
    return replace(context, checksums={**context.checksums, kept.version: known or kept.checksums})
