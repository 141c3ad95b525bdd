"""Backups in a bucket of Amazon S3, or of a server that speaks its protocol."""

from __future__ import annotations

import calendar
import contextlib
import http.client
import secrets
import time
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, BinaryIO
from urllib.parse import urlsplit
from xml.etree import ElementTree as ET

from etcd_component.shared.backups import stores
from etcd_component.shared.backups.stores import (
    ABANDONED,
    AlreadyThere,
    DeleteDenied,
    Locked,
    StoreError,
)
from etcd_component.shared.backups.stores.s3 import command, instance_role
from etcd_component.shared.backups.stores.s3.client import Body, Bucket, Patience, S3Request
from etcd_component.shared.backups.stores.s3.errors import RETENTION, Rejected
from etcd_component.shared.backups.stores.s3.signature import S3Credentials
from etcd_component.shared.backups.stores.s3.temporary import TemporaryCredentials
from etcd_component.shared.io import files
from etcd_component.shared.io.proxy import Proxy
from etcd_component.shared.values.times import DAY

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping
    from email.message import Message
    from pathlib import Path

_ISO = "%Y-%m-%dT%H:%M:%S"
_PIECE = 256 * 1024
_UPLOAD = "x-amz-meta-upload"
"""A header with a random token, by which an upload recognizes its own object."""


@dataclass(frozen=True)
class S3Store:
    """A store of the objects directly below a prefix. Objects in "folders" below are ignored."""

    bucket: Bucket
    prefix: str = ""
    """The prefix of the objects' keys. It is empty, or ends with `/`."""
    storage_class: str = ""
    lock_days: int = 0
    """Days in which an object cannot be deleted, except with `s3:BypassGovernanceRetention`."""
    part_size: int = 64 << 20
    """The bytes in each part of a multipart upload. S3 requires at least 5 MiB."""
    largest_whole: int = 100 << 20
    """The size in bytes up to which a file is sent in one request instead of in parts."""

    @property
    def where(self) -> str:
        """The bucket, prefix and server, for messages."""
        return f"bucket {self.bucket.name}/{self.prefix} at {self.bucket.url}"

    def files(self) -> dict[str, int]:
        """Return the names and sizes of all complete files."""
        return self._list(self.prefix)

    def put(self, name: str, source: Path) -> None:
        """Upload a file, whole or in parts. The server verifies the checksums."""
        key = f"{self.prefix}{name}"
        # Check the listing first, because not every server supports `If-None-Match`.
        if name in self._list(key):
            raise AlreadyThere(f"{key} exists already in bucket {self.bucket.name}")
        upload = secrets.token_hex(16)
        permission = f"s3:PutObject and {RETENTION}" if self.lock_days else "s3:PutObject"
        request = S3Request("PUT", permission, key, {}, self._headers(upload))
        try:
            self._upload(request, source)
        except OSError as error:
            raise stores.LocalError(f"{source} cannot be read: {error.strerror}") from error
        except Rejected as error:
            if error.answer.status not in {http.client.NOT_FOUND, http.client.PRECONDITION_FAILED}:
                raise
            # The server also answers with 404 or 412 if the upload succeeded, its answer was lost,
            # and the request was repeated. So count the upload as done if the object has this
            # upload's token.
            headers = self._head(key)
            if headers is None:
                raise
            if headers.get(_UPLOAD) != upload:
                raise AlreadyThere(f"{key} exists already in bucket {self.bucket.name}") from None

    def get(self, name: str, target: Path) -> None:
        """Stream an object to `target`, and remove the partial file if the download fails."""
        request = S3Request("GET", "s3:GetObject", f"{self.prefix}{name}")
        try:
            with stores.open_download(target) as stream:
                self.bucket.request(request, lambda response: _save(response, stream, target))
        except Rejected as error:
            if error.answer.code != "NoSuchKey":
                raise
            raise StoreError(f"there is no {request.key} in bucket {self.bucket.name}") from None

    def remove(self, name: str) -> None:
        """Delete an object.

        In a versioned bucket, delete the object's version if the access key is allowed to.
        """
        key = f"{self.prefix}{name}"
        headers = self._head(key)
        if headers is None:
            return
        if version := headers.get("x-amz-version-id"):
            with contextlib.suppress(DeleteDenied):
                self._delete(key, {"versionId": version}, headers)
                return
        self._delete(key, {}, headers)

    def _delete(self, key: str, query: Mapping[str, str], headers: Message) -> None:
        """Delete an object whose metadata is `headers`. Raises Locked, DeleteDenied, StoreError."""
        try:
            self.bucket.request(S3Request("DELETE", "s3:DeleteObject", key, query))
        except Rejected as error:
            locked = f"{key} in bucket {self.bucket.name} is locked"
            until = headers.get("x-amz-object-lock-retain-until-date", "")
            if until > time.strftime(_ISO, time.gmtime()):
                raise Locked(f"{locked} until {until}") from None
            is_held = headers.get("x-amz-object-lock-legal-hold") == "ON"
            if is_held or "object lock" in error.answer.message.lower():
                raise Locked(locked) from None
            if error.is_denied:
                raise DeleteDenied(str(error)) from None
            raise

    def clean_up(self, is_own: Callable[[str], bool]) -> None:
        """Abort abandoned multipart uploads, because their parts cost space."""
        query = {"uploads": "", "prefix": self.prefix, "delimiter": "/"}
        following = {"key-marker": "NextKeyMarker", "upload-id-marker": "NextUploadIdMarker"}
        pages = self._pages(
            S3Request("GET", "s3:ListBucketMultipartUploads", query=query), following
        )
        for upload in [upload for page in pages for upload in page.findall("{*}Upload")]:
            key = _text(upload, "Key")
            is_here = key.startswith(self.prefix)
            if is_here and is_own(key[len(self.prefix) :]) and _is_abandoned(upload):
                self._abort(key, _text(upload, "UploadId"))

    def _list(self, prefix: str) -> dict[str, int]:
        """Return the names and sizes of the objects with `prefix`, except in "folders" below."""
        query = {"list-type": "2", "prefix": prefix, "delimiter": "/"}
        following = {"continuation-token": "NextContinuationToken"}
        try:
            return {
                _text(entry, "Key")[len(self.prefix) :]: int(_text(entry, "Size"))
                for page in self._pages(S3Request("GET", "s3:ListBucket", query=query), following)
                for entry in page.findall("{*}Contents")
                # Skip the object that web consoles create for the "folder" itself.
                if _text(entry, "Key") != self.prefix
            }
        except ValueError:
            raise self._not_s3_error() from None
        except Rejected as error:
            if error.answer.code != "NoSuchKey":
                raise
            raise StoreError(
                f"{self.bucket.url} is the URL of a bucket: remove the bucket's name from `url`"
            ) from None

    def _pages(self, request: S3Request, following: Mapping[str, str]) -> Iterator[ET.Element]:
        """Yield each page of a listing.

        `following` maps each parameter of the next request to the element of the current page that
        holds its value.
        """
        query = dict(request.query)
        while True:
            page = self._request_xml(replace(request, query=query))
            yield page
            if _text(page, "IsTruncated") != "true":
                return
            position = {name: _text(page, element) for name, element in following.items()}
            if position.items() <= query.items():
                raise StoreError(f"{self.bucket.url} repeats one page of a list: update the server")
            query.update(position)

    def _request_xml(self, request: S3Request) -> ET.Element:
        try:
            root = ET.fromstring(self.bucket.request(request).body)  # noqa: S314 - it has our backups
        except (ET.ParseError, LookupError, ValueError):
            raise self._not_s3_error() from None
        if root.tag.rpartition("}")[2].lower() == "html":
            raise self._not_s3_error()
        return root

    def _not_s3_error(self) -> StoreError:
        return StoreError(f"{self.bucket.url} does not answer as S3: correct the URL")

    def _head(self, key: str) -> Message | None:
        """Return the headers of an object, or None if it does not exist."""
        try:
            return self.bucket.request(S3Request("HEAD", "s3:GetObject", key)).headers
        except Rejected as error:
            if error.answer.status == http.client.NOT_FOUND:
                return None
            raise

    def _headers(self, upload: str) -> dict[str, str]:
        headers = {"Content-Type": "application/octet-stream", _UPLOAD: upload}
        if self.storage_class:
            headers["x-amz-storage-class"] = self.storage_class
        if self.lock_days:
            until = time.gmtime(time.time() + self.lock_days * DAY)
            headers["x-amz-object-lock-mode"] = "GOVERNANCE"
            headers["x-amz-object-lock-retain-until-date"] = time.strftime(f"{_ISO}Z", until)
        return headers

    def _upload(self, put: S3Request, source: Path) -> None:
        """Upload a file, and start again if another write to the same object interfered.

        After such a conflict, AWS refuses to complete a multipart upload from the parts that it
        already has.
        """
        size, patience = source.stat().st_size, self.bucket.patience
        for attempt in range(patience.retries + 1):
            try:
                if size > self.largest_whole and (upload_id := self._begin_multipart(put)):
                    self._put_parts(put.key, source, size, upload_id)
                else:
                    self._create(replace(put, body=Body.from_file(source, 0, size)))
            except Rejected as error:  # noqa: PERF203
                if error.answer.code != "ConditionalRequestConflict" or attempt == patience.retries:
                    raise
                time.sleep(patience.pause * 2**attempt)
            else:
                return

    def _create(self, request: S3Request, seconds: float = 0) -> None:
        """Send the request that creates an object, and forbid overwriting if the server can."""
        only_new = replace(request, headers={**request.headers, "If-None-Match": "*"})
        try:
            self.bucket.request(only_new, seconds=seconds)
        except Rejected as error:
            if error.answer.status != http.client.NOT_IMPLEMENTED:
                raise
            self.bucket.request(request, seconds=seconds)

    def _begin_multipart(self, put: S3Request) -> str:
        """Begin a multipart upload and return its ID, or "" if the access key is not allowed to.

        In SeaweedFS, `s3:PutObject` does not cover multipart uploads.
        """
        try:
            answer = self._request_xml(replace(put, method="POST", query={"uploads": ""}))
        except Rejected as error:
            if not error.is_denied:
                raise
            return ""
        return _text(answer, "UploadId")

    def _put_parts(self, key: str, source: Path, size: int, upload_id: str) -> None:
        try:
            parts = []
            for number, offset in enumerate(range(0, size, self.part_size), 1):
                query = {"partNumber": str(number), "uploadId": upload_id}
                body = Body.from_file(source, offset, self.part_size)
                part = S3Request("PUT", "s3:PutObject", key, query, body=body)
                tag = self.bucket.request(part).headers["ETag"]
                parts.append(f"<Part><PartNumber>{number}</PartNumber><ETag>{tag}</ETag></Part>")
            text = f"<CompleteMultipartUpload>{''.join(parts)}</CompleteMultipartUpload>".encode()
            body = Body.from_chunks(lambda: (text,))
            end = S3Request("POST", "s3:PutObject", key, {"uploadId": upload_id}, body=body)
            self._create(end, self.bucket.patience.assembly)
        except BaseException:
            # If the abort fails too, `clean_up` removes the upload later.
            with contextlib.suppress(StoreError):
                self._abort(key, upload_id)
            raise

    def _abort(self, key: str, upload_id: str) -> None:
        request = S3Request("DELETE", "s3:AbortMultipartUpload", key, {"uploadId": upload_id})
        try:
            self.bucket.request(request)
        except Rejected as error:
            if error.answer.status != http.client.NOT_FOUND:
                raise


def _save(response: http.client.HTTPResponse, stream: BinaryIO, target: Path) -> bytes:
    with stores.blame_local_file(target):
        stream.seek(0)
        stream.truncate()
        writer = files.SteadyWriter(stream)
    while piece := response.read(_PIECE):
        with stores.blame_local_file(target):
            writer.write(piece)
    if response.length:
        raise http.client.IncompleteRead(b"", response.length)
    with stores.blame_local_file(target):
        writer.flush()
    return b""


def _is_abandoned(upload: ET.Element) -> bool:
    """Return whether a multipart upload began more than `ABANDONED` seconds ago.

    SeaweedFS does not say when an upload began. Such an upload may still be in progress, so it is
    kept.
    """
    try:
        begun = calendar.timegm(time.strptime(_text(upload, "Initiated")[:19], _ISO))
    except ValueError:
        return False
    return time.time() - begun > ABANDONED


def _text(element: ET.Element, name: str) -> str:
    return element.findtext(f"{{*}}{name}") or ""


def open_store(  # noqa: PLR0913 - the settings of a stack, by name
    *,
    url: str,
    bucket: str,
    credentials: str = "keys",
    access_key: str = "",
    secret_key: str = "",
    metadata_url: str = "",
    credential_process: str = "",
    on_node: bool = True,
    awaits_role: bool = True,
    proxy: str = "",
    proxy_login: str = "",
    prefix: str = "",
    region: str = "us-east-1",
    style: str = "path",
    ca_cert: str = "",
    storage_class: str = "",
    lock_days: int = 0,
) -> S3Store:
    """Return the store in an existing bucket. Raises StoreError.

    `url` is the server's, such as https://s3.eu-central-1.amazonaws.com or http://minio:9000.
    `style` is `path` or `virtual`: where the bucket's name is in a URL. `ca_cert` is PEM, and empty
    to trust the CAs that the machine trusts. With `lock_days` the bucket needs object lock.

    `credentials` names the only source of credentials: `keys`, `instance_role` with `metadata_url`,
    or `process` with `credential_process`. An instance role is refused unless `on_node` is true.
    With `awaits_role`, the first request waits for a new role to become valid.
    """
    parts = urlsplit(url)
    if parts.scheme not in {"http", "https"} or not parts.hostname or parts.query or parts.username:
        raise StoreError("the URL of S3 must begin with https:// or http://, and have no login")
    source: S3Credentials | TemporaryCredentials
    if credentials == "keys":
        source = S3Credentials(access_key, secret_key)
    elif credentials == "instance_role" and metadata_url and on_node:
        source = TemporaryCredentials(
            "the instance role", lambda: instance_role.fetch(metadata_url), may_be_new=True
        )
    elif credentials == "process" and credential_process:
        source = TemporaryCredentials(
            "the credential process", lambda: command.fetch(credential_process, on_node=on_node)
        )
    else:
        raise StoreError(f"credentials of the kind {credentials!r} have no source here")
    location = Bucket(
        url.rstrip("/"),
        bucket,
        region,
        source,
        is_in_host=style == "virtual",
        ca_cert=ca_cert,
        patience=Patience() if awaits_role else Patience(new_role=0),
        proxy=Proxy(proxy, proxy_login) if proxy else None,
    )
    folder = f"{prefix.strip('/')}/".lstrip("/")
    return S3Store(location, folder, storage_class, lock_days)
