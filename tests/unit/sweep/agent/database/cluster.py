"""The swept cluster with a database: keys, users, and a size."""

import base64
import copy
import time

from etcd_component.etcd_api.errors import etcd_error
from etcd_component.shared.access.permissions import RangePermission
from tests.unit.agent.defrag.full_member import IN_USE, SIZE
from tests.unit.agent.fake_cluster import listed
from tests.unit.sweep.agent.cluster import SweptCluster
from tests.unit.sweep.agent.database.auth import Auth
from tests.unit.sweep.agent.database.contents import Contents

COMPACTED = "etcd_debugging_mvcc_compact_revision"


def contents(age, revision, root_password):
    """Return data with a scope of Patroni, whose values and whose user's password are `age`."""
    auth = Auth(is_enabled=True)
    auth.add("root", root_password, "root")
    auth.add("pg", age, "pg")
    scope = RangePermission("readwrite", "/pg/", "/pg0")
    auth.call("role/grant", {"name": "pg", "perm": scope.as_json()})
    keys = dict.fromkeys(("/app/key", "/pg/config", "/pg/leader", "/pg/members/db0"), age)
    members = [{**listed(number), "id": number} for number in (1, 2, 3)]
    return Contents(revision, keys | {"/pg/initialize": "7589012345678901234"}, auth, members)


class DatabaseCluster(SweptCluster):
    """etcd-1 serves the file that it was started with. Later changes stay in memory."""

    def __init__(self, machine):
        super().__init__(machine)
        self.database = self.data / "member/snap/db"
        self.served = [contents("current", 50, "desired")]
        """All data that etcd-1 has served, the present one last."""
        self.clock = int(time.time()) + 3600
        """Seconds since 1970, long after the files were written. Only a test moves it."""
        self._loaded, self._token = self.served[0].database(), ""

    @property
    def auth(self):
        return self.served[-1].auth

    def write_data(self):
        super().write_data()
        self.database.write_bytes(self._loaded)

    def start_member(self):
        if not self.instance.holds_member:
            return False
        if self.database.read_bytes() != self._loaded:
            self._loaded = self.database.read_bytes()
            self.served.append(Contents.read(self.database))
            self.members = {each["id"]: listed(each["id"]) for each in self.served[-1].members}
            self.leader = 1
        if "bootstrap-defrag-threshold" in self.paths.configuration.read_text():
            self._apply("defragment", {})
        return super().start_member()

    def snapshot(self):
        auth = self.auth
        found = {f"user {name}": (auth.passwords[name], auth.users[name]) for name in auth.users}
        found |= {f"role {name}": granted for name, granted in auth.roles.items()}
        found |= {"auth": auth.is_enabled, "keys": self.served[-1].keys, **self.metrics[1]}
        return super().snapshot() | copy.deepcopy(found)

    def stream_snapshot(self, _method, _body, token, _seconds):
        self.auth.require_root(token)
        yield {"blob": base64.b64encode(self.served[-1].snapshot()).decode()}

    def request(self, url, path, body=None, header=None):
        self._token = (header or {}).get("Authorization", "")
        return super().request(url, path, body, header)

    def _call(self, number, method, body):
        if method != "auth/authenticate":
            self.auth.require_root(self._token)
        if method.startswith("auth/"):
            return self.auth.call(method.removeprefix("auth/"), body)
        return super()._call(number, method, body)

    def _apply(self, verb, body):
        own = self.metrics[1]
        if verb == "defragment":
            own[SIZE] = own[IN_USE]
        elif verb == "compaction":
            if int(body["revision"]) <= own.get(COMPACTED, 0):
                raise etcd_error("etcdserver: mvcc: required revision has been compacted")
            own[COMPACTED] = int(body["revision"])
        return super()._apply(verb, body)
