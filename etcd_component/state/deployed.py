"""What a cluster runs with after the last update: its release of etcd, and its CAs. Pure."""

from collections.abc import Mapping
from dataclasses import dataclass

from etcd_component.model import Instance, releases, resource_names, resource_types
from etcd_component.model.resource_names import Step
from etcd_component.state import adopted_settings, adoption, given
from etcd_component.state.last_update import LastUpdate


@dataclass(frozen=True, slots=True)
class Release:
    """A release of etcd."""

    version: str
    checksums: Mapping[str, str]
    """By architecture; empty if the state has none."""


def release(previous: LastUpdate, cluster: str) -> Release | None:
    """The release that a cluster keeps without `etcd_version`; None if it has no member.

    A change of the version counts once a member has restarted with it.
    """
    members = [
        member for member in previous.of_cluster(cluster) if member.joined or member.bootstrapping
    ]
    if not members and previous.is_partly_destroyed(cluster):
        # Their data may have been kept.
        members = list(previous.of_cluster(cluster))
    # The Commands of a lost member are those from when it was lost.
    members = [member for member in members if not member.lost] or members

    def versions(step: Step) -> set[str]:
        return {previous.result(member.name, step).version for member in members} - {""}

    running, installed = versions("rollout"), versions("binary")
    documents = (previous.output(resource_types.INSTANCE, each.name, "desired") for each in members)
    desired = {document.get("version", "") for document in documents if document} - {""}
    candidates = (running & installed) or running or installed or desired
    if not candidates and adoption.has_begun(previous, cluster):
        adopted = adoption.recorded(previous, cluster)
        candidates = {adopted.version} - {""} if adopted else set()
    if not candidates:
        return None
    version = max(candidates, key=releases.number)
    binaries = (previous.result(member.name, "binary") for member in members)
    checksums = {
        arch: checksum
        for binary in binaries
        if binary.version == version
        for arch, checksum in binary.checksums.items()
    }
    return Release(version, checksums)


def version_of(previous: LastUpdate, instance: Instance) -> str:
    """The version of a member's last rollout, also if a destroy has deleted that; else empty."""
    version, cluster = previous.result(instance.name, "rollout").version, instance.cluster
    if version or not previous.is_partly_destroyed(cluster):
        return version
    kept = release(previous, cluster)
    return kept.version if kept and instance.name in previous.present(cluster) else ""


def signers(previous: LastUpdate, cluster: str) -> set[str]:
    """PEM of the CAs that signed the certificates of clients; the signer is first in each.

    Clients get theirs only after all nodes, so a CA is listed until it is replaced everywhere. So
    is that of certificates which members keep.
    """
    own = resource_names.admin_certificate(cluster), resource_names.monitoring_certificate(cluster)
    pems = {
        previous.text_output(resource_types.CERTIFICATE, name, "caCertPem")
        for name in previous.names(resource_types.CERTIFICATE)
        if name in own or name.startswith(resource_names.client(cluster, ""))
    }
    if adopted_settings.kept_certificates(previous, cluster):
        pems.add(given.ca_cert(previous, cluster) or "")
    return pems - {""}


def generated_ca(previous: LastUpdate, cluster: str, number: int) -> str:
    """PEM of a generated CA; empty if it does not exist."""
    name = resource_names.generated_ca(cluster, number)
    return previous.text_output(resource_types.CA_CERTIFICATE, name, "certPem")
