"""Who gets root's password, and which answers must not pass for an etcd without keys."""

import ctypes
import json
from types import SimpleNamespace

import pytest

from etcd_component.agent.adopt import contents, installed
from etcd_component.agent.system import host
from etcd_component.etcd_api import connection
from etcd_component.shared.adoption.found import Installed
from etcd_component.shared.io.output import Refusal
from tests.support.servers.cloud import serving
from tests.unit.agent.adopt.foreign_member import proc
from tests.unit.agent.fake_machine import machine
from tests.unit.helpers.clients.moving import keys
from tests.unit.helpers.etcd.databases import database

__all__ = ["machine", "proc"]

RANGE, LOGIN = "/v3/kv/range", "/v3/auth/authenticate"
SESSION = "/user.slice/session-1.scope"


@pytest.fixture
def etcd(proc, monkeypatch):
    """An empty etcd without the API v2. `start` adds its process, and returns its /proc folder."""
    answers = {"/version": (200, '{"etcdserver": "3.5.9"}'), RANGE: (200, '{"header": {}}')}
    answers[LOGIN], asked = (200, '{"token": "t"}'), []

    def answer(request, _body):
        asked.append(request.path)
        status, text = answers.get(request.path, (404, "404 page not found"))
        return status, {}, text.encode()

    def start(*words, uid=0, **more):
        proc.add(70, "/usr/bin/etcd", f"--listen-client-urls={url}", *words, **more)
        (host.PROC / "70/status").write_text(f"PPid:\t1\nUid:\t{uid}\n")
        (host.PROC / "70/ns").mkdir()
        (host.PROC / "70/ns/net").hardlink_to(host.PROC / "self/ns/net")
        return host.PROC / "70"

    (host.PROC / "self/ns").mkdir(parents=True)
    (host.PROC / "self/ns/net").touch()
    monkeypatch.setattr(host, "own_addresses", list)
    monkeypatch.setattr(host, "listening_ports", set)
    with serving(answer) as url:
        connect = connection.dial

        def dial(address, port, seconds):
            assert f"http://{address}:{port}" == url, "a guessed port may be another etcd's"
            return connect(address, port, seconds)

        monkeypatch.setattr(connection, "dial", dial)
        yield SimpleNamespace(answers=answers, asked=asked, start=start, url=url)


@pytest.fixture
def read(capsys):
    def store(**query):
        contents.run(SimpleNamespace(stdin=json.dumps(query or {"root_passwords": ["word"]})))
        return SimpleNamespace(**json.loads(capsys.readouterr().out)["stores"][0])

    return store


@pytest.fixture
def locked(etcd, tmp_path, monkeypatch):
    """A member of this package that wants a login. Returns its database file."""
    etcd.start(f"--data-dir={tmp_path}/data")
    etcd.answers[RANGE] = (400, '{"message": "etcdserver: user name is empty"}')
    monkeypatch.setattr(installed, "read", lambda _: Installed("etcd", "etcd-1", "owner"))
    (tmp_path / "data/member/snap").mkdir(parents=True)
    (file := tmp_path / "data/member/snap/db").write_bytes(database(keys=keys("db-1 db-2")))
    return file


def test_without_a_login_the_scopes_come_from_the_data_on_request(locked, read):
    store = read(cluster="etcd", may_read_file=True)
    assert (store.error, [each["leader"] for each in store.scopes]) == ("", ["db-1"])
    assert read(cluster="etcd").needs_login
    locked.write_bytes(b"")
    error = read(cluster="etcd", may_read_file=True).error
    assert error == f"no login works, and {locked} cannot be read (it is empty)"


def test_the_data_of_another_tools_member_is_not_read(locked, read, monkeypatch):
    monkeypatch.setattr(installed, "read", lambda _: None)
    assert read(may_read_file=True).needs_login


def test_an_etcd_that_asks_for_no_login_gets_no_password(etcd, read):
    etcd.start()
    store = read()
    assert (store.error, [*store.others.values()]) == ("", [0])
    assert LOGIN not in etcd.asked


@pytest.mark.parametrize(
    ("path", "status", "text", "error"),
    [
        ("/version", 200, "[]", "it does not answer"),
        (RANGE, 404, "", "serves neither"),
        (RANGE, 401, "", "requires a login"),
        (RANGE, 502, "Bad gateway", "Bad gateway"),
        (RANGE, 503, '{"message": "no leader"}', "no leader"),
        (RANGE, 200, "a secret value", "is not one of etcd's"),
        (RANGE, 200, "{}", "is not one of etcd's"),
    ],
)
def test_keys_that_cannot_be_read_are_not_counted_as_none(etcd, read, path, status, text, error):
    etcd.start()
    etcd.answers[path] = status, text
    store = read()
    assert error in store.error
    assert store.others == {}


@pytest.mark.parametrize(("uid", "is_trusted"), [(0, True), (4321, False)])
def test_only_a_process_that_root_started_gets_the_password(etcd, read, uid, is_trusted):
    etcd.start(uid=uid, cgroup=SESSION)
    etcd.answers[RANGE] = 401, ""
    assert read().needs_login is is_trusted
    assert (LOGIN in etcd.asked) is is_trusted


def test_a_file_that_the_process_of_a_user_names_is_not_read(etcd, read, tmp_path):
    (tmp_path / "private").write_text(f"listen-client-urls: {etcd.url}\n")
    etcd.start(f"--config-file={tmp_path}/private", uid=4321, cgroup=SESSION)
    assert "its port is unknown" in read().error
    assert etcd.asked == []


def test_an_etcd_without_a_tcp_port_is_reported(etcd, read):
    etcd.start("--listen-client-urls=unix://socket:0")
    assert "no TCP port" in read().error


def test_a_certificate_that_cannot_be_used_is_named(etcd, read, proc):
    (proc.pki / "both.pem").write_text("")
    etcd.start(*proc.words(**{"listen-client-urls": etcd.url.replace("http", "https")}))
    assert "both.pem cannot be used" in read().error


def test_the_port_of_the_machine_is_not_taken_for_that_of_a_container(etcd, read, monkeypatch):
    network = etcd.start() / "ns/net"
    network.unlink()
    network.touch()
    monkeypatch.setattr(ctypes, "CDLL", lambda *_, **__: SimpleNamespace(setns=lambda *_: -1))
    assert "its network cannot be entered" in read().error
    assert etcd.asked == []


def test_a_query_that_cannot_be_read_gets_no_document(proc, capsys):
    with pytest.raises(Refusal, match="standard input is not a query"):
        contents.run(SimpleNamespace(stdin='{"password": "word"}'))
    assert capsys.readouterr().out == ""
