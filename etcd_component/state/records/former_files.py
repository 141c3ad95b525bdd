"""The record of the files that a client without `hosts` may still have."""

from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class FormerCertificate:
    """A certificate that an update has replaced, or was about to replace."""

    serial: str
    """In lower-case hex."""
    end: int
    """When it or its CA expires, in seconds since 1970."""
    issuer: str
    """A digest of its CA's name and key; empty if the state did not have that CA."""


@dataclass(frozen=True, slots=True)
class FormerFiles:
    """What a client's files held since the user last reported them as replaced, oldest first.

    Endpoints and certificates are apart, because people copy certificates without touching the
    configuration that has the endpoints.
    """

    endpoints: tuple[tuple[str, ...], ...] = ()
    """Each list of the voters, as sorted `host:port`."""
    certificates: tuple[FormerCertificate, ...] = ()
