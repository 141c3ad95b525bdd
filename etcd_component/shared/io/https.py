"""What downloads and S3 have in common: the CAs that they trust, and when they retry."""

from __future__ import annotations

import ssl

PASSING_STATUS = {408, 429, 500, 502, 503, 504}
"""HTTP statuses that may be temporary."""


def tls_context(ca: str = "") -> ssl.SSLContext:
    """Return a TLS context that trusts the machine's CAs, or only `ca` (PEM) if it is given.

    Like curl, the context accepts CAs that violate RFC 5280. Raises ssl.SSLError or ValueError if
    `ca` is invalid.
    """
    context = ssl.create_default_context(cadata=ca or None)
    context.verify_flags |= getattr(ssl, "VERIFY_X509_PARTIAL_CHAIN", 0x80000)
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT
    return context
