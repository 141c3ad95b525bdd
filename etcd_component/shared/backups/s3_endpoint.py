"""The parts of the URL of an endpoint of Amazon S3."""

from __future__ import annotations

import re
from typing import NamedTuple

_URL = re.compile(
    r"https?://(?:(?P<bucket>[a-z0-9.-]+?)\.)??"
    r"(?P<server>(?P<private>(?:bucket\.|accesspoint\.)?vpce-[a-z0-9-]+\.)?"
    r"(?P<service>s3(?:-fips)?(?:\.dualstack)?)"
    r"(?:[.-](?P<region>[a-z]{2,4}(?:-[a-z]+)+-\d+))?"
    r"(?(private)\.vpce)\.(?P<domain>amazonaws\.(?:com|com\.cn|eu)))\.?(?::\d+)?"
)


class AwsEndpoint(NamedTuple):
    """A public endpoint, or one of PrivateLink. Parts that the URL lacks are empty."""

    bucket: str
    server: str
    """The host name without the bucket."""
    private: str
    """The part of the host name that names a VPC endpoint; empty for a public endpoint.

    A VPC endpoint serves only one region.
    """
    service: str
    """The service with its variants, such as `s3-fips.dualstack`."""
    region: str
    domain: str


def parse(url: str) -> AwsEndpoint | None:
    """Parse the URL of an Amazon S3 endpoint.

    Return None for any other server, even if it runs on a machine of AWS.
    """
    match = _URL.fullmatch(url.lower())
    return AwsEndpoint(**match.groupdict("")) if match else None
