"""The credentials of the machine's IAM role, from the instance metadata service.

Requests use only IMDSv2, follow no redirect, and use no proxy. Through a proxy they would get the
role of the proxy's machine.
"""

from __future__ import annotations

import contextlib
import http.client
import re
import socket
from typing import TYPE_CHECKING
from urllib.parse import urlsplit

from etcd_component.etcd_api.connection import to_api_error
from etcd_component.shared.backups.stores.s3 import temporary
from etcd_component.shared.backups.stores.s3.temporary import NoRole, Unavailable

if TYPE_CHECKING:
    from collections.abc import Mapping

    from etcd_component.shared.backups.stores.s3.signature import S3Credentials

_TOKEN_HEADER = "X-aws-ec2-metadata-token"  # noqa: S105
_ROLES = "/latest/meta-data/iam/security-credentials/"
_SECONDS = 5
"""The timeout for the connection, and for each read."""
_FIX = "enable IMDSv2 on this machine, or correct metadata_url"
_HOP_LIMIT = (
    "a hop limit of 1 drops the answer on its way into a container or through a router, so raise"
    " it with `aws ec2 modify-instance-metadata-options --instance-id ID"
    " --http-put-response-hop-limit 2`"
)


def fetch(url: str) -> S3Credentials:
    """Fetch credentials from the metadata service at `url`. Raises NoRole, Unavailable.

    Each call opens a new session. Every failure counts as transient, because the service can end a
    session or cut an answer off.
    """
    try:
        token = _request(url, "PUT", "/latest/api/token", {f"{_TOKEN_HEADER}-ttl-seconds": "60"})
        session = {_TOKEN_HEADER: _decode_matching(rb"[!-~]+", token, "a session token")}
        role = _decode_matching(
            rb"[\w+=,.@-]+", _request(url, "GET", _ROLES, session), "a role's name"
        )
        document = temporary.parse_document(_request(url, "GET", _ROLES + role, session))
        if document.get("Code") != "Success":
            raise NoRole(
                f"the metadata service {url} has no credentials for role {role}: let the role's"
                " trust policy allow ec2.amazonaws.com"
            )
        return temporary.extract_credentials(document, "Token")
    except ValueError as error:
        raise Unavailable(
            f"the answer of the metadata service {url} cannot be used ({error}): {_FIX}"
        ) from None


def _decode_matching(pattern: bytes, content: bytes, what: str) -> str:
    if not re.fullmatch(pattern, content.strip()):
        raise ValueError(f"it is not {what}")
    return content.strip().decode()


def _request(url: str, method: str, path: str, headers: Mapping[str, str]) -> bytes:
    service = f"the metadata service {url}"
    is_connected = False
    try:
        connection = http.client.HTTPConnection(urlsplit(url).netloc, timeout=_SECONDS)
        with contextlib.closing(connection):
            connection.connect()
            is_connected = True
            connection.request(method, path, headers=headers)
            with connection.getresponse() as response:
                status, content = response.status, response.read(temporary.LARGEST + 1)
                if response.length and len(content) <= temporary.LARGEST:
                    raise ValueError("it is incomplete")
    except OSError as error:
        # The service limits the network hops only of its answer to the PUT, which has the token. So
        # blame that limit only if the PUT times out after it has connected.
        if is_connected and method == "PUT" and isinstance(error, socket.timeout):
            raise Unavailable(f"{service} sends no session token: {_HOP_LIMIT}") from None
        why = to_api_error(error, connected=is_connected)
        raise Unavailable(f"{service} cannot be reached ({why}): {_FIX}") from None
    except http.client.HTTPException:
        raise ValueError("it is incomplete, or not HTTP") from None
    if status == http.client.OK and content:
        return content
    if method == "GET" and status in {http.client.OK, http.client.NOT_FOUND}:
        raise NoRole(f"{service} knows no role of this machine: attach an instance profile")
    raise Unavailable(f"{service} answers {method} {path} with status {status}: {_FIX}")
