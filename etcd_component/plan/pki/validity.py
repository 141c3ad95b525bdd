"""The number of hours for which a certificate or a CA is valid."""

from typing import Final

from etcd_component.plan.pki.types import Validity
from etcd_component.shared.pki.certificates import is_postdated
from etcd_component.state.records.pki import CertificateRecord

HOURS_PER_DAY: Final = 24


def build_plan(before: CertificateRecord, days: int, now: float) -> Validity:
    """Return two validities of `days`, in hours: the planned one, and one that forces a reissue.

    Pulumi's TLS provider reissues a certificate whenever its validity changes. If `days` has
    changed, both values are therefore simply `days` in hours. Otherwise the second value is the
    recorded validity with an extra hour added or removed.

    The planned value is then the recorded validity, unless the certificate is postdated (issued
    while the clock was ahead). Nodes and clients reject such a certificate until its start time,
    and the provider does not renew it, so the second value is planned to force a reissue.
    """
    hours = days * HOURS_PER_DAY
    if before.hours // HOURS_PER_DAY != days:
        return Validity(hours, hours)
    other = hours + 1 if before.hours == hours else hours
    return Validity(other if is_postdated(before.pem, now) else before.hours, other)
