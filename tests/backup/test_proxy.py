"""S3 and downloads through a real proxy."""

import secrets
import ssl
from urllib.parse import urlsplit

import pytest

from dev.authority import Authority
from dev.waiting import eventually
from etcd_component.agent.system import download
from etcd_component.agent.system.waits import Waits
from etcd_component.cli.commands import checksums
from etcd_component.model import Instance
from etcd_component.shared.backups.stores import StoreError
from etcd_component.shared.io.mirror import Address, DownloadFailed
from etcd_component.shared.io.proxy import Proxy
from tests.backup.s3_stores import bucket, opened, source
from tests.support.running.waiting import NEVER
from tests.support.servers.cloud import Role, serving
from tests.support.servers.loopback import only_loopback
from tests.support.servers.ports import free_port
from tests.support.servers.proxy import LOGIN, PASSWORD, running
from tests.unit.helpers.program.recording import node

__all__ = ["bucket", "only_loopback", "source"]


@pytest.fixture
def proxy(tls_server, tmp_path):
    with running(tmp_path, tls_server.port) as server:
        # Tinyproxy listens before it creates its log.
        eventually("the proxy has a log", server.log.exists, NEVER, pause=0.01)
        yield server


def fetched(url, proxy, folder):
    download.fetch(Address.parse(url, proxy), folder / "archive", Waits(download_retry=0))
    return (folder / "archive").read_bytes()


@pytest.mark.parametrize(
    ("fixture", "methods"),
    [("tls_server", {"CONNECT"}), ("s3_server", {"GET", "PUT", "POST", "HEAD", "DELETE"})],
)
def test_s3_works_through_the_proxy(request, proxy, source, fixture, methods):
    server, name = request.getfixturevalue(fixture), f"proxy-{secrets.token_hex(4)}"
    server.create_bucket(name)
    store = opened(server, name, proxy=proxy.url, proxy_login=LOGIN, prefix="a b+c/")
    store.put("large", source)
    store.get("large", source.with_name("fetched"))
    assert source.with_name("fetched").read_bytes() == source.read_bytes()
    store.remove("large")
    assert store.files() == {}
    assert {each.split()[0] for each in proxy.requests} == methods
    assert PASSWORD not in repr(store)


def test_errors_of_the_server_are_not_blamed_on_the_proxy(proxy, s3_server, tls_server, tmp_path):
    through = {"proxy": proxy.url, "proxy_login": LOGIN}
    with pytest.raises(StoreError, match="does not know access key other"):
        opened(s3_server, "any", access_key="other", **through).files()
    with pytest.raises(StoreError, match="is not trusted"):
        opened(tls_server, "any", ca_cert="", **through).files()
    with pytest.raises(DownloadFailed, match="certificate is not trusted"):
        fetched(tls_server.url, Proxy(proxy.url, LOGIN), tmp_path)


def test_the_metadata_service_is_reached_directly(proxy, s3_server, bucket, monkeypatch):
    monkeypatch.setenv("http_proxy", proxy.url)
    monkeypatch.setenv("no_proxy", "")
    role = Role()
    with serving(role.metadata) as metadata, serving(role.in_front_of(s3_server)) as url:
        target = {"url": url, "credentials": "instance_role", "metadata_url": metadata}
        assert opened(s3_server, bucket, **target).files() == {}
        assert proxy.requests == []
        assert opened(s3_server, bucket, proxy=proxy.url, proxy_login=LOGIN, **target).files() == {}
    (only,) = proxy.requests
    assert only.startswith(f"GET {url}/")


def test_each_redirect_takes_its_own_way_and_no_mirror_gets_the_login(
    tls_server, tmp_path, monkeypatch
):
    (tmp_path / "ca.pem").write_text(tls_server.authority.pem)
    monkeypatch.setenv("SSL_CERT_FILE", str(tmp_path / "ca.pem"))
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(tls_server.folder / "server.crt", tls_server.folder / "server.key")
    logins = []

    def mirror(location=""):
        def answer(request, _):
            logins.append(request.headers["Proxy-Authorization"])
            return (302, {"Location": location}, b"") if location else (200, {}, b"etcd")

        return answer

    with (
        serving(mirror(), tls=tls) as last,
        serving(mirror(last)) as exempt,
        serving(mirror(exempt.replace("127.0.0.1", "localhost"))) as first,
        running(tmp_path, urlsplit(last).port) as proxy,
    ):
        through = Proxy(proxy.url, LOGIN, ("localhost",))
        assert fetched(f"{first}/a?b=c", through, tmp_path) == b"etcd"
        assert proxy.requests == [f"GET {first}/a?b=c", f"CONNECT {urlsplit(last).netloc}"]
    assert logins == [None] * 3


@pytest.mark.parametrize("scheme", ["http", "https"])
@pytest.mark.parametrize(
    ("host", "login", "message", "attempts"),
    [
        ("127.0.0.1", "", r"requires a login \(status 407\)", 1),
        ("127.0.0.1", f"{LOGIN}x", "rejects the login", 1),
        ("127.0.0.2", LOGIN, r"denies access to 127.0.0.2:\d+ \(status 403\)", 1),
        ("127.0.0.1", LOGIN, "does not connect to 127.0.0.1", 4),
    ],
)
def test_a_refusal_names_the_proxy(s3_server, tmp_path, scheme, host, login, message, attempts):
    port = free_port()
    url = f"{scheme}://{host}:{port}"
    with running(tmp_path, port) as proxy:
        with pytest.raises(StoreError, match=f"the proxy {proxy.url} {message}") as of_s3:
            opened(s3_server, "any", url=url, proxy=proxy.url, proxy_login=login).files()
        with pytest.raises(DownloadFailed, match=f"the proxy {proxy.url} {message}") as of_mirror:
            fetched(f"{url}/etcd", Proxy(proxy.url, login), tmp_path)
        assert len(proxy.requests) == 2 * attempts
    assert PASSWORD not in f"{of_s3.value}{of_mirror.value}"


def test_a_proxy_that_is_down_is_not_bypassed(s3_server, tls_server, tmp_path):
    url = f"http://127.0.0.1:{free_port()}"
    message = rf"the proxy {url} cannot be reached \(connection refused\)"
    for server in (s3_server, tls_server):
        with pytest.raises(StoreError, match=message):
            opened(server, "any", proxy=url).files()
        with pytest.raises(DownloadFailed, match=message):
            fetched(server.url, Proxy(url), tmp_path)


def test_checksums_come_through_the_tunnel_of_https_proxy(tmp_path, monkeypatch):
    authority, server = Authority(), Instance("mirror", 1, node("127.0.0.1"))
    (tmp_path / "ca.pem").write_text(authority.pem)
    (tmp_path / "server.pem").write_text("".join(authority.issue_member(server)))
    monkeypatch.setenv("SSL_CERT_FILE", str(tmp_path / "ca.pem"))
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(tmp_path / "server.pem")
    line = f"{'a' * 64}  etcd-v3.6.99-linux-amd64.tar.gz".encode()
    with (
        serving(lambda *_: (200, {}, line), tls=tls) as url,
        running(tmp_path, urlsplit(url).port) as proxy,
    ):
        monkeypatch.setenv("https_proxy", proxy.url.replace("//", f"//{LOGIN}@"))
        monkeypatch.setenv("no_proxy", "")
        assert checksums.read(url) == {"3.6.99": {"amd64": "a" * 64}}
        assert proxy.requests == [f"CONNECT {urlsplit(url).netloc}"]
