"""A cluster whose member etcd-1 founds, joins or refuses to start, as its files say."""

from urllib.parse import urlsplit

from etcd_component.agent.member.installation import software
from etcd_component.etcd_api import hidden_urls
from etcd_component.etcd_api.errors import ConnectionRefused, EtcdError, NoDowngrade
from etcd_component.etcd_api.versions import minor_of
from etcd_component.shared.io import files
from etcd_component.shared.values.parsing import value_in
from tests.unit.agent.fake_cluster import listed
from tests.unit.sweep.agent.cluster import SweptCluster

KEYS = b"the keys of Patroni"
"""The content of a member's database."""
_PEERS = {"10.0.0.2", "10.0.0.3"}


class MemberCluster(SweptCluster):
    def __init__(self, machine):
        super().__init__(machine)
        self.is_formed, self.downgrade = True, ""
        self.urls = {"https://10.0.0.1:2379", "https://10.0.0.1:2380"}
        """Where the process of etcd-1 listens."""
        self.harms = []
        self.on_removal = lambda: None

    def snapshot(self):
        return super().snapshot() | {"downgrade": self.downgrade, "version": self.versions[1]}

    def write_data(self):
        super().write_data()
        (self.data / "member/snap/db").write_bytes(KEYS)
        files.chown_tree(self.data / "member", *files.resolve_ids("etcd", "etcd"))

    def start_member(self):
        text, version = (
            files.read_text(self.paths.configuration),
            software.linked_version(self.paths),
        )
        if not (text and (self.paths.current / "bin/etcd").exists()):
            return False
        if minor_of(version) < self._minor() or not self._has_or_gets_data(text):
            return False
        client_url = value_in(text, "advertise-client-urls")
        if self.members[1]["isLearner"] and not (
            hidden_urls.is_hidden(client_url) or self.paths.revealed.exists()
        ):
            self.harms.append("Patroni can pick etcd-1, which is not about to be promoted")
        self.urls = {hidden_urls.reveal(client_url), value_in(text, "initial-advertise-peer-urls")}
        self.members[1] |= {"name": "etcd-1", "clientURLs": [client_url]}
        self.versions[1] = version
        if {minor_of(self.versions[each]) for each in self.members} == {self.downgrade}:
            self.downgrade = ""
        if value_in(text, "snapshot-count") == "1":
            (self.data / f"member/snap/{1:016x}-{100:016x}.snap").touch()
        return True

    def _has_or_gets_data(self, configuration):
        has_started = "name" in self.members.get(1, {})
        if self.instance.holds_member:
            # Otherwise the data is that of a removed member.
            return has_started and (self.data / "member/snap/db").read_bytes() == KEYS
        if value_in(configuration, "initial-cluster-state") == "new":
            if self.is_formed:
                self.harms.append("etcd-1 has founded a second cluster")
            self.is_formed, self.members[1] = True, listed(1)
        elif 1 not in self.members or "," not in value_in(configuration, "initial-cluster"):
            return False
        elif has_started:
            self.harms.append("etcd-1 has come back without its data")
        self.write_data()
        return True

    def request(self, url, *more):
        if urlsplit(url).hostname in _PEERS:
            return super().request(url, *more)
        if url not in self.urls:
            raise ConnectionRefused("connection refused")
        return super().request("https://10.0.0.1", *more)

    def _minor(self):
        oldest = min((minor_of(self.versions[each]) for each in self.members), default="")
        return self.downgrade or oldest

    def _get(self, number, path):
        if path == "/version":
            agreed = f"{self._minor()}.0" if self.is_formed else "not_decided"
            return {"etcdserver": self.versions[number], "etcdcluster": agreed}
        if path == "/downgrade/enabled":
            return "true" if self.downgrade else "false"
        return super()._get(number, path)

    def _call(self, number, method, body):
        if method == "maintenance/transfer-leadership" and number != self.leader:
            raise EtcdError("etcdserver: not leader")
        if method == "maintenance/downgrade":
            self._change_downgrade(body)
        answer = super()._call(number, method, body)
        if method == "cluster/member/remove" and body["ID"] == "1":
            self.on_removal()
        if method == "maintenance/status" and self.downgrade:
            answer["downgradeInfo"] = {"enabled": True, "targetVersion": f"{self.downgrade}.0"}
        return answer

    def _change_downgrade(self, body):
        if body["action"] == "CANCEL" and not self.downgrade:
            raise NoDowngrade("etcdserver: no inflight downgrade job")
        if body["action"] != "CANCEL" and self.downgrade:
            raise EtcdError("etcdserver: cluster has a downgrade job in progress")
        if body["action"] != "VALIDATE":
            self.downgrade = body.get("version", "")
