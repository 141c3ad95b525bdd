"""The renewal of a CA and the replacement of an expired CA, neither of which needs a rotation."""

from etcd_component.model import EXTERNAL, Authority, Settings
from etcd_component.plan.pki.types import ExpiredCa
from etcd_component.plan.types import ClusterPlan
from etcd_component.shared.pki import certificates
from etcd_component.state.records.pki import PkiRecord


def find_expired(pki: PkiRecord, settings: Settings, now: float) -> ExpiredCa | None:
    """Return what happens to the CAs in use if all are expired or not yet valid; else None."""
    if not (pki.signers and all(certificates.is_out_of_date(pem, now) for pem in pki.signers)):
        return None
    # Pulumi's TLS provider renews a generated CA, so check only whether an external CA is still
    # expired.
    stays = settings.signer == EXTERNAL and certificates.has_expired(settings.ca_cert or "", now)
    is_postdated = any(certificates.is_postdated(pem, now) for pem in pki.signers)
    return ExpiredCa(is_postdated, is_replaced=not stays)


def signer_is_postdated(plan: ClusterPlan) -> bool:
    """Return whether the CA that is to sign exists, but is not valid yet."""
    settings = plan.cluster.settings
    pem = declared_pem(plan.previous.pki, settings, settings.signer)
    return certificates.is_postdated(pem, plan.now)


def cuts_off_nothing(plan: ClusterPlan) -> bool:
    """Return whether each CA in use is out of date, or still signs after the update."""
    pki, settings = plan.previous.pki, plan.cluster.settings
    after = [declared_pem(pki, settings, each) for each in (settings.signer, settings.issuer)]
    return bool(pki.signers) and all(
        certificates.is_out_of_date(pem, plan.now) or any(is_renewal(pem, new) for new in after)
        for pem in pki.signers
    )


def is_renewal(former: str, new: str) -> bool:
    """Return whether two PEM texts begin with interchangeable certificates of the same CA."""
    before, after = certificates.first(former), certificates.first(new)
    if not (before and after and before.is_same_ca(after)):
        return False
    # OpenSSL, unlike etcd, rejects an issuer whose key ID differs from the one that a certificate
    # names. So the key IDs must match, if both certificates have one.
    return len({before.key_id, after.key_id} - {b""}) <= 1


def declared_pem(pki: PkiRecord, settings: Settings, authority: Authority) -> str:
    """Return the certificate of a declared CA, valid or not. It is empty if there is none yet."""
    if authority == EXTERNAL:
        return settings.ca_cert or ""
    return pki.ca(authority).pem
