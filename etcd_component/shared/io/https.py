"""What downloads and S3 have in common: whom they trust, and when they try again."""

from __future__ import annotations

import ssl

PASSING_STATUS = {408, 429, 500, 502, 503, 504}
"""HTTP statuses that may be temporary."""


def trust(ca: str = "") -> ssl.SSLContext:
    """A TLS context with the machine's CAs; like curl, it accepts CAs that violate RFC 5280.

    With `ca` (PEM), only that CA is trusted. Raises ssl.SSLError or ValueError if it is invalid.
    """
    context = ssl.create_default_context(cadata=ca or None)
    context.verify_flags |= getattr(ssl, "VERIFY_X509_PARTIAL_CHAIN", 0x80000)
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT
    return context
