"""Findings on a CA that will expire before the certificates that depend on it."""

from collections.abc import Iterator, Sequence
from datetime import UTC, datetime

from etcd_component.model.expiry import EXPIRY_DAYS
from etcd_component.shared.diagnosis.finding_type import FindingType, Section, Severity, Trait
from etcd_component.shared.pki import certificates
from etcd_component.shared.pki.certificates import Certificate
from etcd_component.shared.values.times import DAY
from etcd_component.status.results import ClusterView, StatusFinding

CA_EXPIRING = FindingType(
    "ca-expiring",
    Section.OTHER,
    "[The CA](../operations/certificates.md) or one above it expires within 30 days, or"
    " one above it has expired.",
    traits=Trait.NOT_IN_PREVIEW,
    severity=Severity.NOTE,
)


def ca_expiry_findings(view: ClusterView) -> Iterator[StatusFinding]:
    """Note the first CA in the members' chains that expires soon or has expired.

    etcd and the status treat an intermediate CA as a root. OpenSSL, and so Patroni, verifies the
    whole chain by default, so Patroni can reject members that look healthy. A member whose issuing
    CA is already invalid is skipped, because it has a finding of its own.
    """
    now = view.observation.agreed_time
    ends: list[int] = []
    for row in view.rows:
        files = row.declared.files if row.declared else None
        if files and (own := certificates.first(files.certificate)):
            chain = [*_chain(own, certificates.parse(files.ca))]
            if chain and chain[0].begin <= now <= chain[0].end:
                ends += (ca.end for ca in chain)
    if ends and (end := min(ends)) < now + EXPIRY_DAYS * DAY:
        message = (
            f"a CA in the members' chain {'expired' if end < now else 'expires'} on"
            f" {datetime.fromtimestamp(end, UTC):%Y-%m-%d}, which cuts off clients such as Patroni;"
            " renew or rotate it: see `etcd-cluster help certificates`"
        )
        yield StatusFinding(CA_EXPIRING, message, note=True)


def _chain(signed: Certificate, bundle: Sequence[Certificate]) -> Iterator[Certificate]:
    """Yield the CAs from the issuer upwards. For a renewed CA, use the last to expire."""
    if issuers := [ca for ca in bundle if ca.may_have_signed(signed)]:
        issuer = max(issuers, key=lambda ca: ca.end)
        yield issuer
        yield from _chain(issuer, [ca for ca in bundle if ca not in issuers])
