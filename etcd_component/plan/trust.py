"""The CAs and the token key that members trust after an update."""

import time

from etcd_component.model import EXTERNAL, Authority, Cluster, resource_names
from etcd_component.shared.pki.certificates import are_for_logins, bodies, is_out_of_date
from etcd_component.state.records.cluster import ClusterRecord


def authority_pem(previous: ClusterRecord, cluster: Cluster, authority: Authority) -> str:
    """The certificate of a CA; empty if the update creates or renews it."""
    if authority == EXTERNAL:
        return cluster.settings.ca_cert or ""
    pem = previous.pki.ca(authority).pem
    return "" if is_out_of_date(pem, time.time()) else pem


def changes_signer(previous: ClusterRecord, cluster: Cluster, certificate: str) -> bool:
    """Whether an existing certificate gets another CA, and not just the same in another layout."""
    before = previous.pki.certificate(certificate).chain
    after = authority_pem(previous, cluster, cluster.settings.issuer)
    return bool(before) and (bodies(before) or before) != (bodies(after) or after)


def is_for_logins(previous: ClusterRecord, cluster: Cluster, authority: Authority) -> bool:
    """Whether a CA names only the certificates that are logins. That is fixed when it is made."""
    if authority == EXTERNAL:
        return are_for_logins(cluster.settings.ca_cert or "")
    pem = previous.pki.ca(authority).pem
    return are_for_logins(pem) if pem else bool(cluster.settings.cert_logins)


def bundle(previous: ClusterRecord, cluster: Cluster) -> str | None:
    """PEM of all CAs; None if one of them does not exist yet."""
    pems = [authority_pem(previous, cluster, each) for each in cluster.settings.authorities]
    return "".join(pem.removesuffix("\n") + "\n" for pem in pems) if all(pems) else None


def token_key(previous: ClusterRecord, cluster: Cluster) -> str | None:
    """The public key; empty if tokens are not signed, None if it does not exist yet."""
    if cluster.settings.auth_token != "jwt":  # noqa: S105 - the name of a kind
        return ""
    name = resource_names.token_key(cluster.name, cluster.settings.auth_token_generation)
    return previous.pki.public_keys.get(name) or None
