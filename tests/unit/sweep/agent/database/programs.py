"""etcdutl, etcdctl, age and the temporary etcd. They work on the files that they are given."""

import base64
import io
import json
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace

from etcd_component.agent.decide.lineage import cluster_id
from etcd_component.agent.restore.raft_index import _crc32c
from etcd_component.agent.system.process import Done
from etcd_component.etcd_api.errors import AnswerTimeout, ConnectionRefused
from etcd_component.shared.restore.database_file import Damaged
from etcd_component.shared.restore.protobuf import encode
from tests.unit.agent.wal_files import frame, record
from tests.unit.sweep.agent.database.contents import Contents
from tests.unit.sweep.effects import disk_error, effect, unrecorded

_AGE = b"age-encryption.org/v1\n"
IDENTITY = "AGE-SECRET-KEY-1"
_OK = Done(0, "", "")


def _value(argv, flag, default=""):
    return argv[argv.index(flag) + 1] if flag in argv else default


def encrypted(content):
    return _AGE + content[::-1]


def age(*argv, stdin=b""):
    content, target = Path(argv[-1]).read_bytes(), Path(_value(argv, "-o"))
    if "-d" not in argv:
        target.write_bytes(encrypted(content))
    elif (_value(argv, "-i"), stdin.decode()) == ("/dev/stdin", IDENTITY):
        target.write_bytes(content.removeprefix(_AGE)[::-1])
    else:
        return Done(1, "", "age: error: no identity matched any of the recipients")
    return _OK


def etcdutl(_program, _snapshot, verb, file, *flags, **_):
    try:
        found = Contents.read(Path(file))
    except (Damaged, OSError) as error:
        return Done(1, "", f"Error: {error}")
    if verb == "status":
        sizes = {"totalKey": len(found.keys), "totalSize": len(found.database())}
        return Done(0, json.dumps({"revision": found.revision, "version": "3.6.0", **sizes}), "")
    data = Path(_value(flags, "--data-dir"))
    if any(data.glob("*")):
        return Done(1, "", f'Error: data-dir "{data}" not empty or could not be read')
    name, url = _value(flags, "--initial-cluster").split("=")
    revision = found.revision + int(_value(flags, "--bump-revision", 0))
    members = [{"id": 1, "name": name, "peerURLs": [url]}]
    written = {
        "snap/db": replace(found, revision=revision, members=members, index=1).database(),
        f"snap/{1:016x}-{1:016x}.snap": encode({1: 0, 2: encode({2: encode({2: 1, 3: 1})})}),
        "wal/0.wal": _wal(cluster_id(url, _value(flags, "--initial-cluster-token"))),
    }
    data.mkdir(0o700, exist_ok=True)
    for part, content in written.items():
        (data / "member" / part).parent.mkdir(parents=True, exist_ok=True)
        (data / "member" / part).write_bytes(content)
    return _OK


def _wal(cluster):
    """Return the records of a checksum, the IDs, a snapshot and Raft's state."""
    content, checksum = b"", 0
    for kind, fields in ((4, {}), (1, {1: 1, 2: cluster}), (5, {1: 1, 2: 1}), (3, {1: 1, 3: 1})):
        checksum = _crc32c(encode(fields), checksum)
        content += frame(record(kind, encode(fields), checksum=checksum))
    return content


class TemporaryEtcd:
    """Its own `Popen`. Each change is in the file at once, and it ends with the agent."""

    def __init__(self, is_change):
        self._is_change, self._file, self._contents = is_change, None, None

    def start(self, argv, **_):
        with effect("start a temporary etcd", failure=disk_error(argv[0])):
            self._file = Path(_value(argv, "--data-dir"), "member/snap/db")
            needed = [Path(_value(argv, flag)) for flag in argv if flag.endswith("-file")]
            has_files = all(map(Path.is_file, (self._file, *needed)))
            self._contents = Contents.read(self._file) if has_files else None
        return self

    def poll(self):
        return None if self._contents else 1

    def terminate(self):
        self._contents = None

    def wait(self, _seconds):
        return self.poll()

    def metrics(self, *_, **__):
        text = b"etcd_server_has_leader 1\netcd_debugging_mvcc_current_revision %d\n"
        return io.BytesIO(text % self._contents.revision)

    def etcdctl(self, *argv, stdin):
        if not self._contents:
            return Done(1, "", "Error: context deadline exceeded")
        self._contents.auth.passwords[_value(argv, "passwd")] = stdin.decode()
        self._file.write_bytes(self._contents.database())
        return _OK

    def request(self, path, body, header):
        method, body = path.removeprefix("/v3/"), json.loads(body)
        refused, lost = ConnectionRefused("connection refused"), AnswerTimeout("no answer in time")
        if not self._contents:
            raise refused
        change = effect(f"temporary etcd {method}", failure=refused, lost_answer=lost)
        with change if self._is_change(path, body) else unrecorded():
            if method != "auth/authenticate":
                self._contents.auth.require_root(header.get("Authorization"))
            answer = self._call(method, body)
            self._file.write_bytes(self._contents.database())
        return SimpleNamespace(status=200), json.dumps(answer).encode()

    def _call(self, method, body):
        contents = self._contents
        if method.startswith("auth/"):
            return contents.auth.call(method.removeprefix("auth/"), body)
        if method == "kv/txn":
            contents.revision += 1
            for each in body["success"]:
                if put := each.get("request_put"):
                    contents.keys[_text(put["key"])] = _text(put["value"])
                else:
                    contents.keys.pop(_text(each["request_delete_range"]["key"]), None)
        return {"ID": 1, "header": {"revision": contents.revision}}


def _text(encoded):
    return base64.b64decode(encoded).decode()
