"""The errors of an S3 server, explained for the person who can fix them.

The codes are those of https://docs.aws.amazon.com/AmazonS3/latest/API/ErrorResponses.html and of
MinIO, Ceph, SeaweedFS and versitygw.
"""

from __future__ import annotations

import html
import http.client
import time
from dataclasses import dataclass
from email.utils import parsedate_to_datetime
from typing import TYPE_CHECKING

from etcd_component.etcd_api.connection import excerpt
from etcd_component.shared.backups import s3_endpoint
from etcd_component.shared.backups.stores import StoreError
from etcd_component.shared.backups.stores.s3.temporary import TemporaryCredentials
from etcd_component.shared.io.https import PASSING_STATUS
from etcd_component.shared.values.parsing import first_group

if TYPE_CHECKING:
    from email.message import Message

    from etcd_component.shared.backups.stores.s3.signature import S3Credentials

RETENTION = "s3:PutObjectRetention"
"""The permission to lock an object."""
_PASSING_CODES = {"InternalError", "OperationAborted", "RequestTimeout", "SlowDown"}
_REDIRECTS = {301, 302, 307, 308}
_WRONG_REGION = {"AuthorizationHeaderMalformed", "IllegalLocationConstraintException"}
_EXPIRED = {"ExpiredToken", "TokenRefreshRequired"}
_UNKNOWN_KEY = {"InvalidAccessKeyId", "XAdminUserNotFound"}
_INVALID = {*_EXPIRED, *_UNKNOWN_KEY, "InvalidToken", "InvalidTokenId", "SignatureDoesNotMatch"}
_NO_TEMPORARY_KEY = "use a permanent key, or set credentials to instance_role or process"
_FULL = {
    "InsufficientStorage",
    "QuotaExceeded",
    "XMinioAdminBucketQuotaExceeded",
    "XMinioStorageFull",
}


class Rejected(StoreError):
    """The server answers with an error."""

    def __init__(self, answer: S3Answer, to: Addressee, permission: str) -> None:
        """Explain the answer. `permission` is what the request needs, such as `s3:PutObject`."""
        super().__init__(_explanation(answer, to, permission))
        self.answer = answer

    @property
    def is_denied(self) -> bool:
        """Whether the access key is valid, but lacks a permission."""
        answer = self.answer
        return answer.status == http.client.FORBIDDEN and answer.code in {"", "AccessDenied"}

    @property
    def blames_credentials(self) -> bool:
        """Whether the credentials are expired or invalid.

        Status 400 without a body counts too, because that is all that AWS answers to a HEAD
        request.
        """
        answer = self.answer
        is_bare = answer.status == http.client.BAD_REQUEST and not answer.body
        return is_bare or answer.code in _INVALID

    @property
    def may_pass(self) -> bool:
        """Whether the same request may succeed a moment later."""
        return self.answer.status in PASSING_STATUS or self.answer.code in _PASSING_CODES


@dataclass(frozen=True)
class Addressee:
    """The server, bucket and credentials of a request, which error messages name."""

    url: str
    """The URL of the server, without the bucket."""
    name: str
    region: str
    credentials: S3Credentials | TemporaryCredentials


@dataclass(frozen=True)
class S3Answer:
    """An answer of the server. Its properties parse an error document."""

    status: int
    headers: Message
    body: bytes

    @property
    def code(self) -> str:
        """S3's name for the error; empty if the answer has no body, as after a HEAD."""
        return self._element("Code")

    @property
    def message(self) -> str:
        """The server's own words."""
        return self._element("Message") or excerpt(self.body)

    @property
    def region(self) -> str:
        """The region in which the server looks for the bucket; empty if it says none."""
        expected = first_group(r"expecting '([\w-]+)'", self.message)
        return self.headers.get("x-amz-bucket-region") or self._element("Region") or expected

    def _element(self, name: str) -> str:
        """Return the text of an element. No XML parser is used: a proxy may send other text."""
        text = first_group(rf"<{name}>([^<]*)</{name}>", self.body.decode(errors="replace"))
        return html.unescape(text).strip()


def _explanation(answer: S3Answer, to: Addressee, permission: str) -> str:
    code, message = answer.code, answer.message
    is_elsewhere = code in _WRONG_REGION or answer.status in _REDIRECTS
    if is_elsewhere and answer.region and (advice := _explain_wrong_region(answer.region, to)):
        return advice
    if code == "RequestTimeTooSkewed":
        return _explain_wrong_clock(answer, to)
    if code in _FULL or answer.status == http.client.INSUFFICIENT_STORAGE:
        return f"bucket {to.name} is full or over its quota: delete files, or raise its quota"
    if code == "InvalidRequest" and _lacks_lock(message, permission):
        return f"bucket {to.name} has no object lock: create one with it, or set lock_days to 0"
    holder, of_credentials = _explain_credentials(to, code)
    known = {
        **of_credentials,
        "InvalidObjectState": (
            f"the file is archived in bucket {to.name}: restore it there first, and keep backups"
            " in a storage class that can be read at once, such as GLACIER_IR"
        ),
        "NoSuchBucket": f"{to.url} has no bucket {to.name}: create it, or correct its name",
        "InvalidStorageClass": f"{to.url} does not have this storage class: correct it",
    }.get(code)
    if known:
        return known
    if answer.status == http.client.FORBIDDEN:
        reason = f" ({message})" if answer.body else ""
        return f"{holder} is denied access to bucket {to.name}{reason}: grant it {permission}"
    said = f"{code} {message}" if code else message
    return f"{to.url} answers with status {answer.status}: {said}"


def _explain_credentials(to: Addressee, code: str) -> tuple[str, dict[str, str]]:
    """Return who signed the request, and the explanations of invalid credentials by code."""
    if isinstance(to.credentials, TemporaryCredentials):
        holder = to.credentials.holder
        text = (
            f"{to.url} rejects the credentials of {holder} ({code}), although they were fetched"
            " again: check that their source renews them, and issues them for this server"
        )
        return holder, dict.fromkeys(_INVALID, text)
    key = to.credentials.access_key
    # A key that begins with ASIA is one of AWS's temporary keys, so advise another kind of key
    # instead of a correction.
    fix = _NO_TEMPORARY_KEY if key[:4] == "ASIA" else "correct it"
    return f"access key {key}", {
        **dict.fromkeys(_UNKNOWN_KEY, f"{to.url} does not know access key {key}: {fix}"),
        "SignatureDoesNotMatch": f"the secret key does not belong to access key {key}: correct it",
        **dict.fromkeys(_EXPIRED, f"access key {key} has expired: create a new one"),
    }


def _lacks_lock(message: str, permission: str) -> bool:
    """Return whether an InvalidRequest means that the bucket has no object lock.

    SeaweedFS does not say what is invalid, so a bare InvalidRequest counts if the request asked for
    a lock.
    """
    words = message.replace(" ", "").lower()
    return "objectlock" in words or (words == "invalidrequest" and RETENTION in permission)


def _explain_wrong_region(region: str, to: Addressee) -> str:
    """Return how to reach the bucket's region, or "" if both the region and the URL match it."""
    amazon = s3_endpoint.parse(to.url)
    used, fixes = to.region, [] if to.region == region else [f"region {region}"]
    if amazon and (served := amazon.region or "us-east-1") != region:
        used = served
        if amazon.private:
            host = f"bucket.vpce-ID.{amazon.service}.{region}.vpce.{amazon.domain}"
            fixes.append(f"the URL of a VPC endpoint in that region, https://{host}")
        else:
            fixes.append(f"the URL https://{amazon.service}.{region}.{amazon.domain}")
    if not fixes:
        return ""
    return f"bucket {to.name} is in region {region}, not in {used}: set {' and '.join(fixes)}"


def _explain_wrong_clock(answer: S3Answer, to: Addressee) -> str:
    try:
        difference = time.time() - parsedate_to_datetime(answer.headers["Date"]).timestamp()
    except (TypeError, ValueError):
        return f"this machine's clock differs from that of {to.url}: synchronize it with NTP"
    direction = "ahead of" if difference > 0 else "behind"
    return (
        f"this machine's clock is {abs(difference):.0f} s {direction} that of {to.url}:"
        " synchronize it with NTP"
    )
