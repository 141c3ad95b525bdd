"""The record of the outdated files that a client without `hosts` may still have.

No update delivers files to such a client, so the user replaces them by hand.
"""

from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class FormerCertificate:
    """A certificate that an update has replaced, or was about to replace."""

    serial: str
    """The serial number in lower-case hex."""
    end: int
    """When the certificate or its CA expires, in seconds since 1970."""
    issuer: str
    """A digest of its CA's name and key; empty if the state did not have that CA."""


@dataclass(frozen=True, slots=True)
class FormerFiles:
    """The previous contents of a client's files, oldest first.

    The record goes back to when the user last reported the files as replaced. Endpoints and
    certificates are kept apart, because people copy certificates without touching the configuration
    that has the endpoints.
    """

    endpoints: tuple[tuple[str, ...], ...] = ()
    """Each previous list of the voters, as sorted `host:port`."""
    certificates: tuple[FormerCertificate, ...] = ()
