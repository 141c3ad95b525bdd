"""Behaviour that only the S3 store has, with a server that checks signatures and checksums."""

from __future__ import annotations

import re
import time
from dataclasses import replace
from pathlib import Path

import pytest

from dev.authority import Authority
from dev.s3_server import ACCESS_KEY, SECRET_KEY, S3Server
from etcd_component.shared.backups.stores import AlreadyThere, Locked, StoreError
from etcd_component.shared.backups.stores.s3.client import Body, S3Request
from etcd_component.shared.backups.stores.s3.errors import Rejected
from tests.backup.s3_stores import (
    MIB,
    bucket,
    intercepted,
    opened,
    source,
    unfinished_uploads,
)

__all__ = ["bucket", "source"]


# ---- uploads


def test_a_large_file_is_uploaded_in_parts(
    s3_server: S3Server, bucket: str, source: Path, tmp_path: Path
) -> None:
    sent: list[str] = []
    store = opened(s3_server, bucket)
    intercepted(store, lambda request: sent.append(request.method)).put("large", source)
    assert sent.count("PUT") == 3
    assert unfinished_uploads(store) == 0
    store.get("large", tmp_path / "fetched")
    assert (tmp_path / "fetched").read_bytes() == source.read_bytes()
    with pytest.raises(AlreadyThere, match="large"):
        store.put("large", source)


@pytest.mark.parametrize("size", [10 * MIB, 10 * MIB + 1])
def test_an_upload_does_not_overwrite_a_concurrent_upload(
    s3_server: S3Server, bucket: str, tmp_path: Path, size: int
) -> None:
    """The first of two concurrent uploads wins, whether they are multipart uploads or not."""
    store = opened(s3_server, bucket)
    mine, other = tmp_path / "mine", tmp_path / "other"
    mine.write_bytes(bytes(size))
    other.write_bytes(b"other")

    def overtake(request: S3Request) -> None:
        if request.headers.get("If-None-Match"):
            store.put("one", other)

    with pytest.raises(AlreadyThere, match="one"):
        intercepted(store, overtake).put("one", mine)
    assert store.files() == {"one": 5}
    assert unfinished_uploads(store) == 0


@pytest.mark.parametrize("size", [10 * MIB, 10 * MIB + 1])
def test_a_retried_upload_succeeds_if_the_first_one_was_stored(
    s3_server: S3Server, bucket: str, tmp_path: Path, size: int
) -> None:
    """The response to the first upload was lost."""
    store = opened(s3_server, bucket)
    source = tmp_path / "source"
    source.write_bytes(bytes(size))

    def send_before(request: S3Request) -> None:
        if request.headers.get("If-None-Match"):
            store.bucket.request(request)

    intercepted(store, send_before).put("one", source)
    assert store.files() == {"one": size}


def test_an_upload_interrupted_by_a_server_crash_can_be_repeated(
    versitygw: Path, tmp_path: Path, source: Path
) -> None:
    server = S3Server(versitygw, tmp_path)
    server.start()
    server.create_bucket("backups")
    store = opened(server, "backups")

    def kill(request: S3Request) -> None:
        if request.query.get("partNumber") == "2":
            server.kill()

    with pytest.raises(StoreError, match=f"{server.url} cannot be used: connection refused"):
        intercepted(store, kill).put("large", source)
    server.start()
    try:
        assert store.files() == {}
        assert unfinished_uploads(store) == 1
        store.clean_up(lambda _: True)
        assert unfinished_uploads(store) == 1, "an upload that is less than a day old is kept"
        store.put("large", source)
        assert store.files() == {"large": source.stat().st_size}
    finally:
        server.kill()


def test_old_interrupted_uploads_are_aborted(
    s3_server: S3Server, bucket: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    store = opened(s3_server, bucket, prefix="etcd")
    for key in ("etcd/one", "etcd/two", "etcd/base.tar", "others/one"):
        store.bucket.request(S3Request("POST", "s3:PutObject", key, {"uploads": ""}))
    monkeypatch.setattr("etcd_component.shared.backups.stores.s3.ABANDONED", -60)
    store.clean_up(lambda name: name in {"one", "two"})
    assert unfinished_uploads(store) == 2


# ---- the list of files


def test_files_reads_all_pages_of_a_long_listing(s3_server: S3Server, bucket: str) -> None:
    store = opened(s3_server, bucket, prefix="etcd")
    folder = s3_server.folder / "objects" / bucket / "etcd"
    folder.mkdir()
    for number in range(1203):
        (folder / f"{number}.db").touch()
    assert len(store.files()) == 1203


def test_files_lists_only_objects_directly_below_the_prefix(
    s3_server: S3Server, bucket: str, tmp_path: Path
) -> None:
    source = tmp_path / "source"
    source.write_text("content")
    store = opened(s3_server, bucket, prefix="/etcd/")
    store.bucket.request(S3Request("PUT", "s3:PutObject", "etcd/"))
    store.bucket.request(S3Request("PUT", "s3:PutObject", "etcd/old/"))
    opened(s3_server, bucket, prefix="etcd/old").put("1.db", source)
    opened(s3_server, bucket, prefix="etcd-2").put("2.db", source)
    opened(s3_server, bucket).put("3.db", source)
    store.put("4.db", source)
    assert store.files() == {"4.db": 7}


# ---- locks and storage classes


@pytest.mark.parametrize("size", [7, 10 * MIB + 1])
def test_a_locked_file_cannot_be_removed(s3_server: S3Server, tmp_path: Path, size: int) -> None:
    source = tmp_path / "source"
    source.write_bytes(bytes(size))
    bucket = f"locked-{size}"
    s3_server.create_bucket(bucket, has_lock=True)
    before = time.time()
    opened(s3_server, bucket, lock_days=2).put("locked", source)
    # Midnight may pass during the upload.
    ends = (time.gmtime(moment + 2 * 86400) for moment in (before, time.time()))
    days = "|".join(time.strftime("%Y-%m-%d", end) for end in ends)
    store = opened(s3_server, bucket)
    with pytest.raises(Locked, match=rf"^locked in bucket {bucket} is locked until ({days})"):
        store.remove("locked")
    assert store.files() == {"locked": size}
    store.put("free", source)
    store.remove("free")


def test_lock_days_needs_a_bucket_with_object_lock(
    s3_server: S3Server, bucket: str, source: Path
) -> None:
    with pytest.raises(StoreError, match=f"bucket {bucket} has no object lock: .* lock_days to 0"):
        opened(s3_server, bucket, lock_days=1).put("locked", source)


def test_remove_deletes_all_versions_of_a_file(
    s3_server: S3Server, bucket: str, tmp_path: Path
) -> None:
    """Old versions would use storage forever."""
    store = opened(s3_server, bucket)
    text = b"<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"
    body = Body.from_chunks(lambda: (text,))
    store.bucket.request(S3Request("PUT", "", query={"versioning": ""}, body=body))
    (tmp_path / "source").write_text("content")
    store.put("one", tmp_path / "source")
    store.remove("one")
    versions = store.bucket.request(S3Request("GET", "", query={"versions": ""})).body
    assert b"<Key>" not in versions


def test_the_storage_class_is_sent(s3_server: S3Server, bucket: str, source: Path) -> None:
    classes: list[str | None] = []
    store = opened(s3_server, bucket, storage_class="STANDARD")
    watched = intercepted(
        store, lambda request: classes.append(request.headers.get("x-amz-storage-class"))
    )
    watched.put("one", source)
    assert classes.count("STANDARD") == 1


# ---- errors


@pytest.mark.parametrize(
    ("settings", "message"),
    [
        ({"secret_key": "wrong"}, f"the secret key does not belong to access key {ACCESS_KEY}"),
        ({"access_key": "nobody"}, "does not know access key nobody: correct it"),
        ({"bucket": "missing"}, "has no bucket missing: create it, or correct its name"),
        ({"region": "us-east-1"}, "is in region eu-central-1, not in us-east-1: set region"),
        ({"url": "http://127.0.0.1:1"}, "http://127.0.0.1:1 cannot be used: connection refused"),
        ({"url": "http://no.invalid"}, "no.invalid cannot be resolved"),
    ],
    ids=lambda value: next(iter(value)) if isinstance(value, dict) else "",
)
def test_errors_name_the_setting_to_correct(
    s3_server: S3Server, bucket: str, tmp_path: Path, settings: dict[str, str], message: str
) -> None:
    store = opened(s3_server, **{"bucket": bucket, **settings})
    (tmp_path / "source").touch()
    for use in (
        store.files,
        lambda: store.put("one", tmp_path / "source"),
        lambda: store.clean_up(bool),
    ):
        with pytest.raises(StoreError, match=re.escape(message)) as raised:
            use()
        assert SECRET_KEY not in str(raised.value)


@pytest.mark.parametrize(("seconds", "direction"), [(-3600, "behind"), (3600, "ahead of")])
def test_a_wrong_clock_is_reported(
    s3_server: S3Server,
    bucket: str,
    monkeypatch: pytest.MonkeyPatch,
    seconds: float,
    direction: str,
) -> None:
    now = time.time
    monkeypatch.setattr(time, "time", lambda: now() + seconds)
    with pytest.raises(
        StoreError, match=rf"clock is 3[56]\d\d s {direction} that of http://127.* NTP"
    ):
        opened(s3_server, bucket).files()


def test_an_upload_with_a_wrong_checksum_is_rejected(s3_server: S3Server, bucket: str) -> None:
    store = opened(s3_server, bucket)
    body = replace(Body.from_chunks(lambda: (b"content",)), pieces=lambda: (b"CONTENT",))
    with pytest.raises(Rejected):
        store.bucket.request(S3Request("PUT", "s3:PutObject", "one", body=body))
    assert store.files() == {}


def test_only_the_configured_ca_is_trusted(tls_server: S3Server, tmp_path: Path) -> None:
    tls_server.create_bucket("backups")
    (tmp_path / "source").write_text("content")
    store = opened(tls_server, "backups")
    store.put("one", tmp_path / "source")
    assert store.files() == {"one": 7}
    for ca in ("", Authority().pem):
        with pytest.raises(StoreError, match=r"is not trusted: .* Set ca_cert to the CA"):
            opened(tls_server, "backups", ca_cert=ca).files()
    with pytest.raises(StoreError, match="ca_cert is no certificate in PEM format"):
        opened(tls_server, "backups", ca_cert="nonsense").files()
