"""When the expiry of a certificate is reported, and in which words."""

from datetime import UTC, datetime, timedelta
from typing import Final

EXPIRY_DAYS: Final = 30


def expires_soon(end: float, now: float) -> bool:
    """Return whether an expiry is near or past. Both times are in seconds since 1970."""
    return end - now <= timedelta(days=EXPIRY_DAYS).total_seconds()


def describe_expiry(end: float, now: float) -> str:
    """Return `expires on DATE` or `expired on DATE`, for a sentence about a certificate."""
    return f"{'expired' if end < now else 'expires'} on {datetime.fromtimestamp(end, UTC):%Y-%m-%d}"
