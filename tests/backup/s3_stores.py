"""S3 stores on a test's own bucket, whose requests the test can intercept."""

from __future__ import annotations

import secrets
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from dev.s3_server import S3Server
from etcd_component.shared.backups.stores import s3
from etcd_component.shared.backups.stores.s3 import S3Store
from etcd_component.shared.backups.stores.s3.client import Bucket, Patience, S3Request
from etcd_component.shared.backups.stores.s3.errors import S3Answer
from tests.support.running.waiting import NEVER

MIB = 1 << 20
QUICK = Patience(connect=NEVER, answer=NEVER, pause=0.01, new_role=NEVER)


@pytest.fixture
def bucket(s3_server: S3Server) -> str:
    name = f"s3-{secrets.token_hex(4)}"
    s3_server.create_bucket(name)
    return name


@pytest.fixture
def source(tmp_path: Path) -> Path:
    path = tmp_path / "snapshot.db"
    path.write_bytes(secrets.token_bytes(12 * MIB + 7))
    return path


def opened(server: S3Server, bucket: str, **settings: Any) -> S3Store:
    """A store with short pauses and parts of 5 MiB, the minimum of S3."""
    store = s3.open_store(**server.target(bucket, **settings))
    client = replace(store.bucket, patience=QUICK)
    return replace(store, bucket=client, part_size=5 * MIB, largest_whole=10 * MIB)


class InterceptedBucket(Bucket):
    """Calls the function `before` ahead of each request."""

    before: Callable[[S3Request], None]

    def request(self, request: S3Request, *more: Any, **options: Any) -> S3Answer:
        type(self).before(request)
        return super().request(request, *more, **options)


def intercepted(store: S3Store, before: Callable[[S3Request], None]) -> S3Store:
    bucket_type = type("InterceptedBucket", (InterceptedBucket,), {"before": staticmethod(before)})
    bucket = bucket_type(
        **{name: getattr(store.bucket, name) for name in Bucket.__dataclass_fields__}
    )
    return replace(store, bucket=bucket)


def unfinished_uploads(store: S3Store) -> int:
    """The number of multipart uploads that are not complete."""
    request = S3Request("GET", "s3:ListBucketMultipartUploads", query={"uploads": ""})
    return store.bucket.request(request).body.count(b"<UploadId>")
