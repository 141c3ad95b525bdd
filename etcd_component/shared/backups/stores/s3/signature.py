"""Signatures of requests to S3, version 4.

https://docs.aws.amazon.com/AmazonS3/latest/API/sig-v4-header-based-auth.html
"""

from __future__ import annotations

import hashlib
import hmac
import math
import time
from dataclasses import dataclass, field
from typing import TYPE_CHECKING
from urllib.parse import quote, urlencode

if TYPE_CHECKING:
    from collections.abc import Mapping

_ALGORITHM = "AWS4-HMAC-SHA256"


@dataclass(frozen=True)
class S3Credentials:
    """An access key with its secret."""

    access_key: str
    secret_key: str = field(repr=False)
    session_token: str = field(default="", repr=False)
    expires: float = math.inf
    """When the credentials expire, in seconds since 1970; infinite if no expiry is known."""


def encode_query(query: Mapping[str, str]) -> str:
    """Return the query string that is sent and signed: sorted, and each name with `=`."""
    return urlencode(sorted(query.items()), quote_via=quote)


def sign_headers(
    credentials: S3Credentials,
    region: str,
    request: tuple[str, str, str],
    headers: Mapping[str, str],
    sha256: str,
    now: float,
) -> dict[str, str]:
    """Return the headers of a request, with its signature added.

    `request` is the method, the encoded path and the encoded query. `headers` must have `Host`, and
    all of them are signed. `sha256` is the body's digest in hexadecimal. `now` is in seconds since
    1970.
    """
    moment = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime(now))
    sent = {**headers, "x-amz-content-sha256": sha256, "x-amz-date": moment}
    if credentials.session_token:
        sent["x-amz-security-token"] = credentials.session_token
    lower = {name.lower(): " ".join(value.split()) for name, value in sent.items()}
    names = ";".join(sorted(lower))
    canonical = "\n".join(
        (*request, *(f"{name}:{lower[name]}" for name in sorted(lower)), "", names, sha256)
    )
    scope = f"{moment[:8]}/{region}/s3/aws4_request"
    digest = hashlib.sha256(canonical.encode()).hexdigest()
    key = f"AWS4{credentials.secret_key}".encode()
    for part in scope.split("/"):
        key = hmac.digest(key, part.encode(), "sha256")
    text = f"{_ALGORITHM}\n{moment}\n{scope}\n{digest}"
    signature = hmac.digest(key, text.encode(), "sha256").hex()
    sent["Authorization"] = (
        f"{_ALGORITHM} Credential={credentials.access_key}/{scope},"
        f"SignedHeaders={names},Signature={signature}"
    )
    return sent
