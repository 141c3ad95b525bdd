"""The S3 client with servers that are busy, silent, full, or not S3."""

from __future__ import annotations

import socket
import ssl
import threading
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import pytest

from dev.authority import Authority
from etcd_component.shared.backups.stores import AlreadyThere, StoreError, s3
from etcd_component.shared.backups.stores.s3 import S3Store
from etcd_component.shared.backups.stores.s3.signature import S3Credentials
from etcd_component.shared.backups.stores.s3.temporary import TemporaryCredentials
from tests.support.servers.cloud import serving
from tests.unit.agent.https_server import HANG_UP, OK, Server
from tests.unit.shared.backups.stores import open_store

BUSY = (b"503 Slow Down", b"<Error><Code>SlowDown</Code></Error>")
CONFLICT = (b"409 Conflict", b"<Error><Code>ConditionalRequestConflict</Code></Error>")
EMPTY = (OK, b"<ListBucketResult><IsTruncated>false</IsTruncated></ListBucketResult>")


@pytest.fixture
def server(tmp_path: Path) -> Iterator[Server]:
    server = Server(tmp_path, requires_client_certificate=False)
    yield server
    server.stop()


@pytest.fixture
def store(server: Server) -> S3Store:
    return open_store(server.url, server.authority.pem)


def test_busy_server_is_retried_three_times(server: Server, store: S3Store) -> None:
    server.answers = [BUSY, (HANG_UP, b""), BUSY, EMPTY]
    assert store.files() == {}
    server.answers = [BUSY] * 4 + [EMPTY]
    with pytest.raises(StoreError, match="answers with status 503: SlowDown"):
        store.files()
    assert server.answers == [EMPTY]


def test_silent_server_causes_a_timeout(server: Server) -> None:
    server.silent = True
    store = open_store(server.url, server.authority.pem, answer=0.2)
    with pytest.raises(StoreError, match=f"{server.url} cannot be used: no answer in time"):
        store.files()


@pytest.mark.parametrize(
    "body",
    [
        b"It works!",
        b"<html><body>Console</body></html>",
        b'<?xml version="1.0" encoding="none"?><R/>',
        b"<R><Contents><Key>one</Key></Contents></R>",
    ],
)
def test_server_that_is_not_s3_is_reported(server: Server, store: S3Store, body: bytes) -> None:
    server.answers = [(OK, body)]
    with pytest.raises(StoreError, match=f"{server.url} does not answer as S3"):
        store.files()


def test_a_list_that_never_ends_is_reported(server: Server, store: S3Store) -> None:
    server.answers = [(OK, b"<R><IsTruncated>true</IsTruncated></R>")] * 2
    with pytest.raises(StoreError, match="repeats one page"):
        store.files()


def test_a_url_with_the_bucket_in_its_host_is_reported(server: Server, store: S3Store) -> None:
    server.answers = [(b"404 Not Found", b"<Error><Code>NoSuchKey</Code></Error>")]
    with pytest.raises(StoreError, match="remove the bucket's name from `url`"):
        store.files()


def test_a_key_with_a_typographic_character_is_reported(store: S3Store) -> None:
    bucket = replace(store.bucket, credentials=S3Credentials("\u201ckey\u201d", "s"))
    with pytest.raises(StoreError, match="is not ASCII"):
        replace(store, bucket=bucket).files()


def test_upload_is_repeated_without_unsupported_if_none_match(
    server: Server, store: S3Store, tmp_path: Path
) -> None:
    (tmp_path / "source").write_text("content")
    server.answers = [EMPTY, (b"501 Not Implemented", b""), (OK, b"")]
    store.put("one", tmp_path / "source")
    assert [b"If-None-Match" in request for request in server.requests] == [False, True, False]


def test_error_in_body_of_successful_response_is_retried(
    server: Server, store: S3Store, tmp_path: Path
) -> None:
    """S3 sends the status 200 before it assembles the parts of an upload."""
    (tmp_path / "source").write_text("content")
    late_error = b"\n" * 300 + b"<Error><Code>InternalError</Code></Error>"
    upload_started = (OK, b"<R><UploadId>1</UploadId></R>")
    server.answers = [EMPTY, upload_started, (OK, b""), (OK, late_error), (OK, b"<R/>")]
    replace(store, largest_whole=1).put("one", tmp_path / "source")
    assert server.answers == []


def test_an_upload_is_repeated_after_a_conflict(server, store, tmp_path):
    (source := tmp_path / "source").write_text("content")
    server.answers = [EMPTY, CONFLICT, CONFLICT, (OK, b"")]
    store.put("one", source)
    assert server.answers == []

    server.answers = [EMPTY, CONFLICT, (b"412 Precondition Failed", b""), (OK, b"")]
    with pytest.raises(AlreadyThere):
        store.put("one", source)

    server.answers = [EMPTY, *[CONFLICT] * 4, EMPTY]
    with pytest.raises(StoreError, match="409: ConditionalRequestConflict"):
        store.put("one", source)
    assert server.answers == [EMPTY]


def test_an_upload_in_parts_begins_again_after_a_conflict(server, store, tmp_path):
    (tmp_path / "source").write_text("content")
    first, second = ((OK, b"<R><UploadId>%d</UploadId></R>" % number) for number in (1, 2))
    done = (OK, b"")
    server.answers = [EMPTY, first, done, CONFLICT, done, second, done, done]
    replace(store, largest_whole=1).put("one", tmp_path / "source")
    lines = [request.split()[:2] for request in server.requests[-4:]]
    assert [method for method, _ in lines] == [b"DELETE", b"POST", b"PUT", b"POST"]
    assert lines[-1][1].endswith(b"uploadId=2")


def test_download_leaves_a_whole_file_or_none(
    server: Server, store: S3Store, tmp_path: Path
) -> None:
    server.answers = [(b"404 Not Found", b"<Error><Code>NoSuchKey</Code></Error>")]
    with pytest.raises(StoreError, match="there is no one in bucket backups"):
        store.get("one", tmp_path / "copy")
    assert not (tmp_path / "copy").exists()
    server.answers = [BUSY, (OK, b"content")]
    store.get("one", tmp_path / "copy")
    with pytest.raises(StoreError, match="cannot be written"):
        store.get("one", tmp_path / "copy")
    assert (tmp_path / "copy").read_text() == "content"


def test_error_during_an_upload_is_reported(tmp_path: Path) -> None:
    (tmp_path / "source").write_bytes(bytes(32 << 20))
    full = b"HTTP/1.1 507 Full\r\nContent-Length: 0\r\nConnection: close\r\n\r\n"
    listing = b"HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s" % (len(EMPTY[1]), EMPTY[1])
    with socket.create_server(("127.0.0.1", 0)) as listener:

        def serve() -> None:
            for answer in (listing, full):
                connection = listener.accept()[0]
                connection.recv(100)
                connection.sendall(answer)
                connection.close()

        threading.Thread(target=serve, daemon=True).start()
        store = open_store(f"http://127.0.0.1:{listener.getsockname()[1]}")
        with pytest.raises(StoreError, match="bucket backups is full"):
            store.put("one", tmp_path / "source")


@pytest.mark.parametrize("stays_open", [False, True])
def test_an_early_answer_to_a_large_upload_over_tls_is_read(
    server: Server, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, stays_open: bool
) -> None:
    """The server refuses `If-None-Match` after the headers, and reads no more."""
    (tmp_path / "source").write_bytes(bytes(20 << 20))
    answer, ended = server._answer, threading.Event()

    def answer_early(line: ssl.SSLSocket) -> None:
        if server.connections != 2:
            answer(line)
            return
        line.recv(65536)
        # Closing with unread data discards what is not sent yet.
        line.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        line.sendall(b"HTTP/1.1 501 Not Implemented\r\nContent-Length: 0\r\n\r\n")
        if stays_open:
            ended.wait()

    monkeypatch.setattr(server, "_answer", answer_early)
    server.answers = [EMPTY, (OK, b"")]
    try:
        open_store(server.url, server.authority.pem, answer=3).put("one", tmp_path / "source")
    finally:
        ended.set()
    assert b"If-None-Match" not in server.requests[-1]
    assert len(server.requests[-1]) > 20 << 20


@pytest.mark.parametrize(
    "url", ["minio:9000", "ftp://minio", "https://", "https://a:b@minio", "https://minio?a=b"]
)
def test_invalid_s3_url_is_refused(url: str) -> None:
    with pytest.raises(StoreError, match="the URL of S3 must begin with https:// or http://"):
        open_store(url)


@pytest.mark.parametrize(
    ("style", "key", "host", "path"),
    [
        ("path", "", "minio:9000", "/backups"),
        ("path", "etcd/a b", "minio:9000", "/backups/etcd/a%20b"),
        ("virtual", "", "backups.minio:9000", "/"),
        ("virtual", "etcd/a b", "backups.minio:9000", "/etcd/a%20b"),
    ],
)
def test_bucket_is_part_of_path_or_host_name(style: str, key: str, host: str, path: str) -> None:
    store = s3.open_store(
        url="https://minio:9000/", bucket="backups", access_key="a", secret_key="s", style=style
    )
    assert store.bucket._address(key) == (host, path)


def test_temporary_credentials_are_renewed_after_a_hang_up(server: Server, store: S3Store) -> None:
    unused = [S3Credentials("a", "s", token) for token in "123"]
    bucket = replace(store.bucket, credentials=TemporaryCredentials("it", unused.pop))
    server.answers = [BUSY, (HANG_UP, b""), EMPTY]
    assert replace(store, bucket=bucket).files() == {}
    assert len(unused) == 1


def test_a_denial_by_squid_is_not_taken_for_a_missing_permission(monkeypatch) -> None:
    monkeypatch.setattr("time.sleep", lambda _: pytest.fail("the request is repeated"))
    with serving(lambda *_: (403, {"X-Squid-Error": "ERR_ACCESS_DENIED 0"}, b"<html>")) as url:
        store = s3.open_store(url=url, bucket="b", access_key="a", secret_key="s", proxy=url)
        with pytest.raises(StoreError, match=f"the proxy {url} denies access"):
            store.files()


@pytest.mark.parametrize(
    ("ca", "message"),
    [(Authority(name="another CA").pem, "is not trusted"), ("text", "ca_cert is no certificate")],
    ids=["another CA", "no certificate"],
)
def test_a_server_that_is_not_trusted_gets_no_request(server, ca, message):
    with pytest.raises(StoreError, match=message):
        open_store(server.url, ca).files()
    assert server.requests == []
