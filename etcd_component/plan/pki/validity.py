"""The number of hours for which a certificate or a CA is valid."""

from typing import Final

from etcd_component.plan.pki.types import Validity
from etcd_component.shared.pki.certificates import is_postdated
from etcd_component.state.records.pki import CertificateRecord

HOURS_PER_DAY: Final = 24


def planned(before: CertificateRecord, days: int, now: float) -> Validity:
    """Return these days, with one more hour after every other forced reissue.

    The provider renews an expired certificate, but not one from a clock that was ahead, which nodes
    and clients reject until its time has come. Another validity makes it issue that one again.
    """
    hours = days * HOURS_PER_DAY
    if before.hours // HOURS_PER_DAY != days:
        return Validity(hours, hours)
    other = hours + 1 if before.hours == hours else hours
    return Validity(other if is_postdated(before.pem, now) else before.hours, other)
