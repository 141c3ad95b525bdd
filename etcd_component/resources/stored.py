"""What a component checks in the state before it registers anything, with or without `Review`."""

import os
from dataclasses import replace

import pulumi

from etcd_component.model import Cluster, releases
from etcd_component.model.errors import InvalidInventory
from etcd_component.preview import replacements
from etcd_component.preview.pulumi_arguments import pulumi_arguments
from etcd_component.resources.sdk import ensure_state_is_read
from etcd_component.state import deployed, reading


def require_known_format() -> None:
    """Raises RunError if the state has a format that this release does not read."""
    ensure_state_is_read()
    if unknown := reading.last_update().unknown_format:
        raise pulumi.RunError(str(unknown))


def refuse_unguarded_replacements() -> None:
    """Raises RunError for a `--replace` or a taint that would do harm before a node refuses it."""
    patterns = replacements.requested(pulumi_arguments(), os.environ)
    if errors := replacements.unguarded(reading.last_update(), patterns):
        raise pulumi.RunError(str(InvalidInventory(errors)))


def warn_of_unknown_version(cluster: Cluster) -> None:
    """Warn if the cluster takes the default version because its running one is unknown."""
    previous = reading.last_update()
    if cluster.settings.version_is_default and not previous.available:
        pulumi.warn(
            f"cluster {cluster.name} gets etcd {cluster.settings.version}, the default, whichever"
            f" version it runs now. Set etcd_version, or make the state readable: {previous.reason}"
        )


def with_running_version(cluster: Cluster) -> Cluster:
    """The cluster with the version that it runs, if it was loaded without one before `read_state`.

    Raises RunError for another minor version, against which its options were not validated.
    """
    settings = cluster.settings
    kept = deployed.release(reading.last_update(), cluster.name)
    if not settings.version_is_default or kept is None or kept.version == settings.version:
        return cluster
    if releases.minor_of(kept.version) != settings.minor or not kept.checksums:
        raise pulumi.RunError(
            f"cluster {cluster.name} runs etcd {kept.version}, but was loaded with the default,"
            f" {settings.version}. Set etcd_version, or call read_state() before load()"
        )
    settings = replace(settings, version=kept.version, archive_sha256=kept.checksums)
    return replace(cluster, settings=settings)
