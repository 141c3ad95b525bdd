"""The certificates that a cluster has issued to its clients, and those that have ended. Pure."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final

from etcd_component.etcd_api.auth import CERT_SUFFIX
from etcd_component.model import resource_names, resource_types
from etcd_component.model.rbac import LoginMethod
from etcd_component.shared.pki import certificates
from etcd_component.state.last_update import LastUpdate

OUTPUT: Final = "revocations"
"""The output of the component Pki that holds `Revocations`. Releases up to 0.4 wrote none."""


@dataclass(frozen=True, slots=True)
class Revocations:
    """What must outlive a client's own resources.

    An update records it before it reaches a node, and a destroy deletes it after the CAs.
    """

    ended: Mapping[str, Sequence[str]] = field(default_factory=dict)
    """By client, the serial numbers that a removal or a change of its login has revoked."""
    labels: Sequence[str] = ()
    """The entries that the revocation list of every member is to have."""
    incomplete_cas: Sequence[int] = ()
    """The generated CAs that may have signed client certificates which the state has forgotten."""


@dataclass(frozen=True, slots=True)
class Issued:
    """The certificates of one client, by their serial numbers in lower-case hex."""

    generations: Mapping[int, Sequence[str]]
    current: str
    """Empty without one. After an interrupted update it may be in no generation yet."""
    login: LoginMethod | None
    """What the current certificate was issued for."""

    @property
    def serials(self) -> set[str]:
        """All of them."""
        return {self.current}.union(*self.generations.values()) - {""}


def revocations(previous: LastUpdate, cluster: str) -> Revocations:
    """Those that the last update has recorded."""
    if recorded := previous.output(resource_types.PKI, cluster, OUTPUT):
        cas = [*map(int, recorded["incomplete_cas"])]
        return Revocations(recorded["ended"], recorded["labels"], cas)
    # Earlier releases forgot the certificates of a client when they removed it.
    has_run = bool(previous.of_cluster(cluster))
    return Revocations(incomplete_cas=generated_cas(previous, cluster) if has_run else ())


def generated_cas(previous: LastUpdate, cluster: str) -> list[int]:
    """The numbers of the CAs that exist."""
    names = previous.names(resource_types.CA_CERTIFICATE)
    return sorted(filter(None, (resource_names.ca_number(cluster, name) for name in names)))


def clients(previous: LastUpdate, cluster: str) -> list[str]:
    """The clients that have resources in the state, whether or not their users were created."""
    prefix, names = resource_names.client(cluster, ""), previous.names(resource_types.CLIENT)
    return [name.removeprefix(prefix) for name in names if name.startswith(prefix)]


def issued(previous: LastUpdate, cluster: str, client: str) -> Issued:
    """What the resources of a client show; nothing if it has none."""
    name = resource_names.client(cluster, client)
    generations = {
        number: previous.text_output(resource_types.LOCAL_COMMAND, command, "stdout").split()
        for command in previous.names(resource_types.LOCAL_COMMAND)
        if (number := resource_names.serials_generation(name, command))
    }
    current = certificates.first(previous.text_output(resource_types.CERTIFICATE, name, "certPem"))
    if current is None:
        return Issued(generations, "", None)
    is_login = CERT_SUFFIX.encode() in current.subject
    return Issued(generations, f"{current.serial:x}", "certificate" if is_login else "password")
