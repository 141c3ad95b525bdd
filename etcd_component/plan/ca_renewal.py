"""Changes of the CA that need no rotation: its renewal, and the replacement of an expired one."""

import time

from etcd_component.model import EXTERNAL, Authority, Cluster
from etcd_component.shared.pki import certificates
from etcd_component.state.records.cluster import ClusterRecord


def has_expired(previous: ClusterRecord) -> bool:
    """Whether the CA in use has expired, so that members accept no new connection.

    One that is not valid yet has the same effect and the same cure, so it counts too.
    """
    signers, now = previous.pki.signers, time.time()
    return bool(signers) and all(certificates.is_out_of_date(pem, now) for pem in signers)


def fault(previous: ClusterRecord) -> str:
    """Which of the two it is, as a clause."""
    signers = previous.pki.signers
    if any(certificates.is_postdated(pem, time.time()) for pem in signers):
        return "its CA is not valid yet by this machine's clock"
    return "its CA has expired"


def signer_is_postdated(previous: ClusterRecord, cluster: Cluster) -> bool:
    """Whether the CA that is to sign exists, but is not valid yet."""
    return certificates.is_postdated(_pem(previous, cluster, cluster.settings.signer), time.time())


def stays_expired(cluster: Cluster) -> bool:
    """Whether an expired CA signs after the update. Its provider renews a generated one."""
    settings = cluster.settings
    is_external = settings.signer == EXTERNAL
    return is_external and certificates.has_expired(settings.ca_cert or "", time.time())


def replaces_expired(previous: ClusterRecord, cluster: Cluster) -> bool:
    """Whether the update renews or replaces a CA that has expired."""
    return has_expired(previous) and not stays_expired(cluster)


def cuts_off_nothing(previous: ClusterRecord, cluster: Cluster) -> bool:
    """Whether each CA in use is out of date, or still signs after the update."""
    signers = previous.pki.signers
    settings = cluster.settings
    after = [_pem(previous, cluster, each) for each in (settings.signer, settings.issuer)]
    return bool(signers) and all(
        certificates.is_out_of_date(pem, time.time()) or any(is_renewal(pem, new) for new in after)
        for pem in signers
    )


def is_renewal(former: str, new: str) -> bool:
    """Whether two PEM texts begin with certificates of one CA, of which either will do."""
    before, after = certificates.first(former), certificates.first(new)
    if not (before and after and before.is_same_ca(after)):
        return False
    # OpenSSL, unlike etcd, rejects an issuer with another key ID than the one in a certificate.
    return len({before.key_id, after.key_id} - {b""}) <= 1


def _pem(previous: ClusterRecord, cluster: Cluster, authority: Authority) -> str:
    if authority == EXTERNAL:
        return cluster.settings.ca_cert or ""
    return previous.pki.ca(authority).pem
