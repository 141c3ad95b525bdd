"""Warnings about certificates that expire soon and that this update does not renew."""

import ssl
from datetime import UTC, datetime, timedelta

import pulumi

from etcd_component.debug_log.errors import log_ignored
from etcd_component.model.expiry import EXPIRY_DAYS
from etcd_component.resources.messages import display

_SOON = timedelta(days=EXPIRY_DAYS)


def warn(subject: str, end: pulumi.Output[str], fix: str) -> None:
    """Warn if a certificate in the state expires soon. `end` is its expiry, in RFC 3339.

    In a preview the expiry of a new or renewed certificate is unknown, and there is no warning.
    """
    end.apply(lambda text: _warn(subject, datetime.fromisoformat(text), fix) if text else None)


def warn_pem(subject: str, pem: str, fix: str) -> None:
    """Warn if a CA in the PEM text expires soon.

    Unreadable text is ignored here, because the inventory's validation reports it.
    """
    try:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.load_verify_locations(cadata=pem)
    except (ssl.SSLError, ValueError):
        log_ignored()
        return
    for certificate in context.get_ca_certs():
        end = ssl.cert_time_to_seconds(str(certificate["notAfter"]))
        _warn(subject, datetime.fromtimestamp(end, UTC), fix)


def now() -> datetime:
    """Return the current time. Tests replace this function."""
    return datetime.now(UTC)


def _warn(subject: str, end: datetime, fix: str) -> None:
    left = end - now()
    if left >= _SOON:
        return
    date = f"{end:%Y-%m-%d}"
    when = f"expired on {date}" if left < timedelta() else f"expires on {date}, in {left.days} days"
    display.warn(f"{subject} {when}, and this update does not renew it. Fix: {fix}")
