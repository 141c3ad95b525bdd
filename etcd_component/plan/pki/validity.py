"""The number of hours for which a certificate or a CA is valid."""

from typing import Final

from etcd_component.plan.pki.types import Validity
from etcd_component.shared.pki.certificates import is_postdated
from etcd_component.state.records.pki import CertificateRecord

HOURS_PER_DAY: Final = 24


def build_plan(before: CertificateRecord, days: int, now: float) -> Validity:
    """Return a validity of `days`, in hours, with an extra hour toggled to force a reissue.

    Pulumi's TLS provider renews an expired certificate, but not one that was issued while the clock
    was ahead. Nodes and clients reject such a certificate until its start time. Any change of the
    validity makes the provider issue it again, so the extra hour is added or removed.
    """
    hours = days * HOURS_PER_DAY
    if before.hours // HOURS_PER_DAY != days:
        return Validity(hours, hours)
    other = hours + 1 if before.hours == hours else hours
    return Validity(other if is_postdated(before.pem, now) else before.hours, other)
