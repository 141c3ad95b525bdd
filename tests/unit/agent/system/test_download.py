"""Downloads from a mirror: TLS, logins, redirects, retries and time limits."""

from __future__ import annotations

import base64
import contextlib
import errno
import hashlib
import shutil
import ssl
import threading
import urllib.error
import urllib.request
from collections.abc import Callable, Iterator
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from ipaddress import ip_address
from types import SimpleNamespace
from typing import TYPE_CHECKING, Any
from unittest import mock
from unittest.mock import Mock

import pytest
from cryptography import x509

from dev.authority import Authority
from dev.waiting import eventually
from etcd_component.agent.system import download
from etcd_component.agent.system.download import FLOOR, DownloadWatch, fetch
from etcd_component.agent.system.waits import Waits
from etcd_component.shared.io import mirror
from etcd_component.shared.io.mirror import Address, DownloadFailed
from etcd_component.shared.io.output import Refusal
from etcd_component.shared.io.proxy import Proxy, ProxyError
from tests.support.running.waiting import NEVER

if TYPE_CHECKING:
    from pathlib import Path

CONTENT = bytes(range(256)) * 4096
WAITS = Waits(download=NEVER, download_stall=60, download_slow=NEVER, download_retry=0.01)


class Mirror(ThreadingHTTPServer):
    """A local mirror whose answers a test sets."""

    daemon_threads = True

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.answer: Callable[[Handler], None] = Handler.whole
        self.requests: list[dict[str, str]] = []
        self.closing = threading.Event()

    @property
    def url(self) -> str:
        return f"http://127.0.0.1:{self.server_port}/etcd.tar.gz"


class Handler(BaseHTTPRequestHandler):
    server: Mirror

    def do_GET(self) -> None:
        self.server.requests.append({"path": self.path, **dict(self.headers)})
        with contextlib.suppress(OSError):
            self.server.answer(self)

    def log_message(self, *args: Any) -> None:
        pass

    def head(self, status: int = 200, **headers: str) -> None:
        self.send_response(status)
        for name, value in headers.items():
            self.send_header(name.replace("_", "-"), value)
        self.end_headers()

    def send(self, piece: bytes) -> None:
        self.wfile.write(piece)
        self.wfile.flush()

    def whole(self) -> None:
        self.head(Content_Length=str(len(CONTENT)))
        self.send(CONTENT)

    def wait(self, seconds: float = NEVER) -> bool:
        return self.server.closing.wait(seconds)


@pytest.fixture
def server() -> Iterator[Mirror]:
    mirror_server = Mirror()
    thread = threading.Thread(target=mirror_server.serve_forever, args=(0.02,), daemon=True)
    thread.start()
    yield mirror_server
    mirror_server.closing.set()
    mirror_server.shutdown()
    mirror_server.server_close()


@pytest.fixture
def get(server: Mirror, tmp_path: Path) -> Callable[..., bytes]:
    def get_file(url: str = "", waits: Waits = WAITS) -> bytes:
        into = tmp_path / "archive"
        checksum = fetch(Address.parse(url or server.url), into, waits)
        content = into.read_bytes()
        assert hashlib.sha256(content).hexdigest() == checksum
        return content

    return get_file


Get = Callable[..., bytes]


@pytest.fixture
def clock(server, monkeypatch):
    """Once the mirror has a request, ten seconds pass whenever the download reads the time."""

    def monotonic():
        fake.now += 10 * bool(server.requests)
        return fake.now

    fake = SimpleNamespace(now=0, monotonic=monotonic)
    monkeypatch.setattr(download, "time", fake)
    return fake


def test_file_is_downloaded_with_its_checksum(server: Mirror, get: Get) -> None:
    assert get() == CONTENT
    assert server.requests[0]["User-Agent"] == "etcd-node"
    assert "Authorization" not in server.requests[0]


def test_download_works_without_a_content_length(server: Mirror, get: Get) -> None:
    def chunked(answer: Handler) -> None:
        answer.protocol_version = "HTTP/1.1"
        answer.head(Transfer_Encoding="chunked")
        for piece in (CONTENT[:70000], CONTENT[70000:], b""):
            answer.send(b"%x\r\n%s\r\n" % (len(piece), piece))

    server.answer = chunked
    assert get() == CONTENT


def test_download_ends_before_the_mirror_closes_the_connection(server: Mirror, get: Get) -> None:
    def open_ended(answer: Handler) -> None:
        answer.whole()
        answer.wait()

    server.answer = open_ended
    assert get() == CONTENT
    assert len(server.requests) == 1


def test_proxy_settings_are_ignored(
    server: Mirror, get: Get, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("http_proxy", "http://127.0.0.1:1")
    assert get() == CONTENT


def test_nothing_is_read_after_the_end_of_the_answer(get: Get, monkeypatch) -> None:
    pieces = [b"content", b"", AssertionError("it reads on")]
    response = SimpleNamespace(read1=Mock(side_effect=pieces), length=None)
    monkeypatch.setattr(mirror, "open_url", lambda *_: contextlib.nullcontext(response))
    assert get() == b"content"


def test_file_url_copies_a_local_file(tmp_path: Path, get: Get) -> None:
    (tmp_path / "a file").write_bytes(CONTENT)
    assert get(f"file://{tmp_path}/a%20file") == CONTENT
    with pytest.raises(DownloadFailed, match="no such file"):
        get(f"file://{tmp_path}/none")


# ---- TLS


@pytest.fixture
def authority(server: Mirror, tmp_path: Path) -> Authority:
    """Switch the mirror to TLS, with a certificate that is valid for 127.0.0.1 only."""
    ca = Authority()
    pair = ca._issue("mirror", [x509.IPAddress(ip_address("127.0.0.1"))])
    (tmp_path / "pair.pem").write_text("".join(pair))
    (tmp_path / "ca.pem").write_text(ca.pem)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(tmp_path / "pair.pem")
    server.socket = context.wrap_socket(server.socket, server_side=True)
    return ca


def test_certificate_of_the_mirror_is_verified(
    server: Mirror, get: Get, authority: Authority, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    url, patient = server.url.replace("http:", "https:"), Waits()
    with pytest.raises(DownloadFailed, match="the mirror's certificate is not trusted: "):
        get(url, waits=patient)
    monkeypatch.setenv("SSL_CERT_FILE", str(tmp_path / "ca.pem"))
    assert get(url, waits=patient) == CONTENT
    with pytest.raises(DownloadFailed, match="not trusted: Hostname mismatch"):
        get(url.replace("127.0.0.1", "localhost"), waits=patient)
    # The failed requests were not retried.
    assert len(server.requests) == 1


# ---- logins


def test_login_is_sent_to_the_mirror_and_hidden_in_messages(server: Mirror, get: Get) -> None:
    login = "m%40e:hid@den%3A1"
    url = server.url.replace("//", f"//{login}@")
    assert get(url) == CONTENT
    expected = base64.b64encode(b"m@e:hid@den:1").decode()
    assert server.requests[0]["Authorization"] == f"Basic {expected}"
    address = Address.parse(f"{url}?signature=hidden#part")
    assert address.shown == f"{server.url}?..."
    assert address.url == f"{server.url}?signature=hidden"
    assert "den" not in repr(address).replace("hidden", "")


@pytest.mark.parametrize("text", ["", "ftp://a/b", "https://", "http://a:b/c", "data:,x", "a"])
def test_invalid_url_is_refused_without_showing_it(text: str) -> None:
    with pytest.raises(DownloadFailed, match=r"^it is not an https, http or file URL"):
        Address.parse(text)


def redirect(server: Mirror, to: str, status: int = 302) -> None:
    def answer(answer: Handler) -> None:
        if answer.path == "/etcd.tar.gz":
            answer.head(status, Location=to, Content_Length="0")
        else:
            answer.whole()

    server.answer = answer


@pytest.mark.parametrize("status", [301, 302, 303, 307, 308])
def test_login_is_sent_after_a_redirect_on_the_same_host(
    server: Mirror, get: Get, status: int
) -> None:
    redirect(server, "/elsewhere", status)
    assert get(server.url.replace("//", "//me:hidden@")) == CONTENT
    assert [request["path"] for request in server.requests] == ["/etcd.tar.gz", "/elsewhere"]
    assert all("Authorization" in request for request in server.requests)


def test_request_without_a_login_has_no_authorization_header(server: Mirror, get: Get) -> None:
    redirect(server, "/elsewhere")
    assert get() == CONTENT
    assert not any("Authorization" in request for request in server.requests)


def test_login_is_not_sent_after_a_redirect_to_another_host(server: Mirror, get: Get) -> None:
    redirect(server, f"http://localhost:{server.server_port}/elsewhere")
    assert get(server.url.replace("//", "//me:hidden@")) == CONTENT
    assert "Authorization" not in server.requests[1]


def test_redirect_loop_is_refused(server: Mirror, get: Get) -> None:
    redirect(server, "/etcd.tar.gz")
    with pytest.raises(DownloadFailed, match="the mirror answers 302"):
        get()
    assert len(server.requests) < 10


def test_redirect_from_https_to_http_is_refused() -> None:
    address = Address.parse("https://mirror/etcd")
    handler = mirror._Redirects(address)
    request = urllib.request.Request(address.url)
    headers: Any = {}
    follow = handler.redirect_request
    with pytest.raises(DownloadFailed, match="from https to"):
        follow(request, None, 302, "Found", headers, "http://mirror/etcd")  # type: ignore[arg-type]
    followed = follow(request, None, 302, "Found", headers, "https://b/etcd")  # type: ignore[arg-type]
    assert followed is not None
    assert followed.full_url == "https://b/etcd"


def test_redirect_to_a_file_url_is_refused(server: Mirror, get: Get, tmp_path: Path) -> None:
    (tmp_path / "secret").write_text("secret of root")
    redirect(server, f"file://{tmp_path}/secret")
    with pytest.raises(DownloadFailed):
        get()


# ---- mirrors that fail


def test_download_is_retried_after_temporary_errors(server: Mirror, get: Get) -> None:
    answers = iter([503, 500, 429])

    def busy(answer: Handler) -> None:
        status = next(answers, 0)
        if status:
            answer.head(status)
        else:
            answer.whole()

    server.answer = busy
    assert get() == CONTENT
    assert len(server.requests) == 4


def test_download_fails_after_four_attempts(server: Mirror, get: Get) -> None:
    server.answer = lambda answer: answer.head(503)
    with pytest.raises(DownloadFailed, match="the mirror answers 503 Service Unavailable"):
        get()
    assert len(server.requests) == 4
    with pytest.raises(DownloadFailed, match="connection refused"):
        get("http://127.0.0.1:1/")


def test_missing_file_is_not_requested_again(server: Mirror, get: Get) -> None:
    server.answer = lambda answer: answer.head(404)
    with pytest.raises(DownloadFailed, match="the mirror answers 404 Not Found"):
        get()
    assert len(server.requests) == 1


def test_interrupted_download_is_retried(
    server: Mirror, get: Get, capsys: pytest.CaptureFixture[str]
) -> None:
    def short(answer: Handler) -> None:
        if len(server.requests) > 1:
            answer.whole()
        else:
            answer.head(Content_Length=str(len(CONTENT)))
            answer.send(CONTENT[:-1])

    server.answer = short
    assert get() == CONTENT
    assert (
        "the transfer was interrupted: fetched 1.0 of 1.0 MB; trying again"
        in capsys.readouterr().out
    )


def test_interrupted_first_bytes_are_not_taken_for_a_short_file(server: Mirror) -> None:
    def short(answer: Handler) -> None:
        answer.head(Content_Length=str(len(CONTENT)))
        answer.send(CONTENT[:1])

    address = Address.parse(server.url)
    assert mirror.fetch_first_bytes(address, len(CONTENT) + 1, NEVER) == CONTENT
    server.answer = short
    with pytest.raises(DownloadFailed, match="the transfer was interrupted"):
        mirror.fetch_first_bytes(address, 2, NEVER)


@pytest.mark.parametrize("sent", [None, 0, 1000])
def test_stalled_download_fails_without_a_retry(server, get, clock, sent):
    def stall(answer: Handler) -> None:
        if sent is not None:
            answer.head(Content_Length=str(len(CONTENT)))
            answer.send(CONTENT[:sent])
        answer.wait()

    server.answer = stall
    with pytest.raises(DownloadFailed, match="no data received for 25 s"):
        get(waits=Waits(download=NEVER, download_stall=25, download_slow=NEVER))
    assert clock.now >= 25
    assert len(server.requests) == 1


@pytest.mark.usefixtures("clock")
def test_mirror_that_never_completes_its_headers_counts_as_stalled(
    server: Mirror, get: Get
) -> None:
    def trickle(answer: Handler) -> None:
        while not answer.wait(0.02):
            answer.send(b"H")

    server.answer = trickle
    with pytest.raises(DownloadFailed, match="no data received"):
        get()


def test_slow_download_fails(server, get, clock):
    def trickle(answer: Handler) -> None:
        answer.head(Content_Length=str(len(CONTENT)))
        while not answer.wait(0.05):
            answer.send(b"0")

    server.answer = trickle
    with pytest.raises(DownloadFailed, match="the transfer is too slow: 0 kB in 20 s"):
        get(waits=Waits(download_stall=60, download_slow=20))
    assert clock.now == 20


def test_download_stops_at_the_size_limit(
    server: Mirror, get: Get, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(download, "LARGEST", 2 << 20)

    def endless(answer: Handler) -> None:
        answer.head()
        while not answer.server.closing.is_set():
            answer.send(CONTENT)

    server.answer = endless
    with pytest.raises(DownloadFailed, match="the file exceeds 2 MiB"):
        get()
    assert (tmp_path / "archive").stat().st_size < 3 << 20


def test_file_with_a_too_large_content_length_is_refused(server: Mirror, get: Get) -> None:
    server.answer = lambda answer: answer.head(Content_Length=str(201 << 20))
    with pytest.raises(
        DownloadFailed, match="the file has 201 MiB, but at most 200 MiB are accepted"
    ):
        get()


def test_download_is_refused_without_enough_disk_space(
    server: Mirror, get: Get, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    free = type("Usage", (), {"free": len(CONTENT) - 1})
    monkeypatch.setattr(shutil, "disk_usage", lambda path: free)
    with pytest.raises(Refusal, match="the download has 1 MiB, but only 0 MiB are free in"):
        get()
    assert len(server.requests) == 1


def test_answer_that_is_not_http_is_refused(server: Mirror, get: Get) -> None:
    server.answer = lambda answer: answer.send(b"220 ftp.example ready\r\n")
    with pytest.raises(DownloadFailed, match=r"cannot be read \(BadStatusLine\)"):
        get()
    assert len(server.requests) == 1


def test_download_progress_is_printed(
    server: Mirror, get: Get, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr(download, "_REPORT_SECONDS", 0.2)
    say = Mock(wraps=download.progress)
    monkeypatch.setattr(download, "progress", say)

    def slowly(answer: Handler) -> None:
        answer.head(Content_Length=str(len(CONTENT)))
        answer.send(CONTENT[: len(CONTENT) // 2])
        half = mock.call("fetched 0.5 of 1.0 MB")
        eventually("a report", lambda: half in say.mock_calls or answer.wait(0), NEVER, pause=0.02)
        answer.send(CONTENT[len(CONTENT) // 2 :])

    server.answer = slowly
    assert get() == CONTENT
    assert "fetched 0.5 of 1.0 MB ...\n" in capsys.readouterr().out


# ---- time limits


def watched(*samples: tuple[float, int], **waits: float) -> str:
    """The objection after the last sample. A sample is a time and the bytes received."""
    watch = DownloadWatch(Waits(**{"download": 1000, **waits}), 1000, 0)
    output = ""
    for now, got in samples:
        output = watch.objection(now, got)
    return output


PER_SECOND = FLOOR


@pytest.mark.parametrize(
    ("samples", "expected"),
    [
        ([(30, 0)], ""),
        ([(30.1, 0)], "no data received for 30 s"),
        ([(20, 1), (49, 1)], ""),
        ([(20, 1), (50.1, 1)], "no data received for 30 s"),
        ([(second, second * PER_SECOND) for second in range(1, 200)], ""),
        ([(second, second * (PER_SECOND - 1)) for second in range(1, 50)], ""),
        (
            [(second, second * (PER_SECOND - 1)) for second in range(1, 51)],
            "the transfer is too slow",
        ),
        # Fast at first, then slow.
        ([(1, 10**9), *((second, 10**9 + second) for second in range(2, 51))], ""),
        (
            [(1, 10**9), *((second, 10**9 + second) for second in range(2, 52))],
            "the transfer is too slow",
        ),
        ([(second, second * 10**6) for second in range(1, 1001)], ""),
        (
            [(second, second * 10**6) for second in range(1, 1002)],
            "the transfer did not finish within 1000 s",
        ),
    ],
)
def test_stalled_slow_and_late_downloads_are_detected(
    samples: list[tuple[float, int]], expected: str
) -> None:
    output = watched(*samples)
    assert output.startswith(expected)
    assert bool(output) == bool(expected)


@pytest.mark.parametrize("status", HTTPStatus)
def test_only_temporary_http_errors_are_retried(status: HTTPStatus) -> None:
    error = urllib.request.HTTPError("http://a", status, status.phrase, None, None)  # type: ignore[arg-type]
    assert mirror.may_pass(error) == (status in {408, 429, 500, 502, 503, 504})


@pytest.mark.parametrize(
    ("error", "expected"),
    [
        (ConnectionRefusedError(), True),
        (TimeoutError("timed out"), True),
        (ssl.SSLError(), True),
        (ssl.SSLCertVerificationError(), False),
        (ValueError(), False),
    ],
)
def test_only_temporary_connection_errors_are_retried(error: Exception, expected: bool) -> None:
    assert mirror.may_pass(error) is expected
    assert mirror.may_pass(urllib.error.URLError(error)) is expected
    assert not mirror.may_pass(urllib.error.URLError("unknown url type: x"))


def test_no_pause_begins_that_would_end_after_the_time_limit(server, get, monkeypatch):
    server.answer = lambda answer: answer.head(503)
    monkeypatch.setattr(download.time, "sleep", lambda _: None)
    with pytest.raises(DownloadFailed, match="503"):
        get(waits=Waits(download=60, download_retry=61))
    assert len(server.requests) == 1


def test_full_disk_fails_the_download(tmp_path):
    with (
        open("/dev/full", "wb", buffering=0) as full,  # noqa: PTH123
        pytest.raises(Refusal, match="because of this machine: No space left"),
    ):
        download._write(full, b"piece", tmp_path / "archive")


@pytest.mark.parametrize(
    ("status", "headers", "message"),
    [
        (407, {}, "requires a login"),
        (403, {"X_Squid_Error": "ERR_ACCESS_DENIED"}, "denies access to mirror.invalid"),
    ],
)
def test_error_of_a_proxy_is_not_taken_for_the_answer_of_the_mirror(
    server, status, headers, message
):
    server.answer = lambda answer: answer.head(status, **headers)
    opener = urllib.request.OpenerDirector()
    opener.add_handler(mirror._Http(60, Proxy(f"http://127.0.0.1:{server.server_port}")))
    with pytest.raises(ProxyError, match=message):
        opener.open("http://mirror.invalid/etcd.tar.gz", timeout=60)


def test_transfer_is_abandoned_at_the_first_objection(get, monkeypatch):
    transfer = Mock(error=None, **{"is_alive.side_effect": [True, True, False]})
    monkeypatch.setattr(download, "_Transfer", lambda *_: transfer)
    monkeypatch.setattr(DownloadWatch, "objection", lambda *_: "the transfer is too slow")
    with pytest.raises(DownloadFailed, match="too slow"):
        get()
    assert transfer.abandoned is True


def test_login_of_the_proxy_is_not_sent_through_its_tunnel():
    handler = mirror._Http(60, Proxy("http://name:secret@proxy.invalid:3128"))
    handler.do_open = lambda *_: SimpleNamespace(status=200, headers={})
    request = urllib.request.Request("https://mirror.invalid/etcd.tar.gz")
    handler.https_open(request)
    assert (request.selector, request.header_items()) == ("/etcd.tar.gz", [])


def test_transfer_that_was_given_up_writes_no_more(server, tmp_path):
    transfer = download._Transfer(Address.parse(server.url), tmp_path / "archive", 60)
    transfer.abandoned = True
    transfer.run()
    assert (tmp_path / "archive").read_bytes() == b""


def test_error_of_tinyproxy_is_not_taken_for_the_answer_of_the_mirror():
    response = mock.Mock(status=403, headers={"Server": "tinyproxy/1.11.1"})
    with pytest.raises(ProxyError, match="denies access to mirror"):
        Proxy("http://proxy.invalid:8888").check(response, "mirror")


def test_file_without_an_announced_size_may_not_exceed_the_limit(server, get, monkeypatch):
    monkeypatch.setattr(download, "LARGEST", 10)
    server.answer = lambda answer: (answer.head(), answer.send(bytes(11)))
    with pytest.raises(DownloadFailed, match="the file exceeds"):
        get()


def test_no_mirror_is_blamed_if_the_file_cannot_be_created(tmp_path):
    (tmp_path / "source").write_bytes(CONTENT)
    (tmp_path / "taken").mkdir()
    with pytest.raises(Refusal, match="because of this machine: Is a directory"):
        fetch(mirror.Address.parse((tmp_path / "source").as_uri()), tmp_path / "taken", Waits())


def test_no_mirror_is_blamed_if_no_socket_can_be_opened(get, monkeypatch):
    error = urllib.error.URLError(OSError(errno.EMFILE, "Too many open files"))
    monkeypatch.setattr(mirror, "open_url", Mock(side_effect=error))
    with pytest.raises(Refusal, match=r"because of this machine.*ulimit -n"):
        get()
