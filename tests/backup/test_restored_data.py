"""The files of real etcd releases, as a restore reads and changes them."""

import base64
import subprocess

import pytest

from etcd_component.agent.etcd import snapshot_file, unapplied
from etcd_component.agent.restore import logins, patroni, raft_index
from etcd_component.etcd_api.errors import etcd_error
from etcd_component.shared.access.hold import Hold
from etcd_component.shared.access.permissions import RangePermission
from etcd_component.shared.restore import database_file, patroni_keys
from etcd_component.shared.restore.login import EtcdLogin
from tests.backup.local_etcd import LOGIN, programs, serving

__all__ = ["programs"]

FIRST = 6_000_000_000_123
KEYS = 300


def key(number):
    return {"key": base64.b64encode(b"%d" % number).decode()}


@pytest.fixture(scope="module")
def former(programs):
    """The `db` file of a member, and the token of a client."""
    with serving(programs, programs / "data") as call:
        for number in range(KEYS):
            call("kv/put", {**key(number), "value": "eHh4" * 500})
        call("auth/user/add", LOGIN)
        call("auth/user/grant", {"user": "root", "role": "root"})
        call("auth/enable", {})
        token = call("auth/authenticate", LOGIN)["token"]
    return programs / "data/member/snap/db", token


def restore(programs, database, data, first):
    snapshot = data.with_suffix(".db")
    database_file.copy_as_snapshot(database, snapshot)
    read = database_file.check(snapshot)
    contents = snapshot_file.inspect(programs / "etcdutl", snapshot)
    assert (read.revision, read.size) == (contents.revision, contents.size)
    command = [programs / "etcdutl", "snapshot", "restore", snapshot, "--data-dir", data]
    bump = ["--bump-revision", str(first - read.revision), "--mark-compacted"]
    subprocess.run([*command, *bump], check=True)
    return data / "member"


def test_a_former_token_is_refused_at_once_after_each_restore(programs, former, tmp_path):
    database, token = former
    for first in (FIRST, 2 * FIRST):
        member = restore(programs, database, tmp_path / str(first), first)
        raft_index.raise_to(member, first)
        for _ in ("start", "restart"):
            with serving(programs, member.parent) as call:
                forgotten = f"forgotten.{token.partition('.')[2]}"
                assert "invalid auth token" in call("kv/range", key(1), forgotten)["message"]
                token = call("auth/authenticate", LOGIN)["token"]
                answer = call("kv/range", key(KEYS - 1), token)
                assert (answer["count"], answer["header"]["revision"]) == ("1", str(first))
        database = member / "snap/db"
        assert database_file.read(database).revision == first
        assert database_file.read(database).index > first


class Root:
    """The part of a `Session` that edits restored data."""

    def __init__(self, call):
        self._call, self._token = call, call("auth/authenticate", LOGIN)["token"]

    def call(self, method, body, done_before=()):
        answer = self._call(method, body, self._token)
        if "message" not in answer:
            return answer
        assert isinstance(etcd_error(answer["message"]), done_before), answer
        return None

    call_with_retries = call


def test_patronis_keys_and_login_pass_from_one_database_to_another(programs, former, tmp_path):
    today, past = (restore(programs, former[0], tmp_path / name, FIRST) for name in "ab")
    keys = {
        "initialize": "7589012345678901234",
        "status": '{"optime":1}',
        "config": "\udcff" * 9000,
    }
    login = {"name": "pg", "password": "new"}
    admin = {"name": "admin", "password": "new"}
    roles = {"pg": [RangePermission("readwrite", "/pg/", "/pg0").as_json()]}
    leader = {"key": base64.b64encode(b"/pg/leader").decode()}
    with serving(programs, today.parent) as call:
        logins.admit(
            Root(call), [EtcdLogin("pg", login, roles), EtcdLogin("other", {"password": "x"}, {})]
        )
        logins.admit(Root(call), [EtcdLogin("admin", admin, {"root": []})])
        for values in ({"config": "old", "sync": "deleted"}, keys):
            change = patroni_keys.ScopeChange("/pg/", (*{"sync"} - {*values},), values, {}, 30)
            patroni.write(Root(call), [change])
        Root(call).call("kv/put", leader)
    file = today / "snap/db"
    current = patroni_keys.find_scopes(patroni_keys.read(file))
    assert current == {"/pg/": {**keys, "leader": ""}}
    assert unapplied.written_keys(today, database_file.read(file).index) == {}
    logged = unapplied.written_keys(today, 0)
    assert {*logged} == {f"/pg/{name}".encode() for name in (*keys, "sync", "leader")}
    assert [*unapplied.written_keys(today, logged[b"/pg/config"])] == [b"/pg/leader"]

    with serving(programs, past.parent) as call:
        old = Root(call).call("kv/put", leader)["header"]["revision"]
        patroni.write(Root(call), patroni_keys.list_changes({"/pg/leader": ""}, current))
        logins.admit(Root(call), [EtcdLogin("admin", {"password": "old"}, {})])
        carried = logins.select_needed(logins.read_all(file), current, Hold())
        assert [each.name for each in carried] == ["admin", "pg"]
        logins.admit(Root(call), 2 * carried)
    with serving(programs, past.parent) as call:
        assert "header" in call("kv/put", key(1), call("auth/authenticate", admin)["token"])
        token = call("auth/authenticate", login)["token"]
        assert "compacted" in call("kv/range", {**leader, "revision": old}, token)["message"]
    assert patroni_keys.find_scopes(patroni_keys.read(past / "snap/db")) == {"/pg/": keys}


def test_data_in_an_unknown_format_is_left_as_it_is(programs, former, tmp_path):
    member = restore(programs, former[0], tmp_path / "data", FIRST)
    (log,) = member.glob("wal/*.wal")
    log.write_bytes(b"another format")
    before = {file: file.read_bytes() for file in [log, *member.glob("snap/*")]}
    with pytest.raises(raft_index.UnknownDataFormat):
        raft_index.raise_to(member, FIRST)
    assert {file: file.read_bytes() for file in [log, *member.glob("snap/*")]} == before


def test_etcdutl_is_quoted_with_one_line_for_a_damaged_file(programs, former, tmp_path):
    whole, file = former[0].read_bytes(), tmp_path / "db"
    for content in (whole[:100_000], whole[:100_000] + bytes(200_000) + whole[300_000:]):
        file.write_bytes(content)
        complaint = snapshot_file.inspect(programs / "etcdutl", file)
        print(complaint)
        assert "\n" not in complaint
        assert ".go:" not in complaint
