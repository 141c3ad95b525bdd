"""The fake cluster, with effects, and with etcd's answers to a change that is repeated."""

import copy
import json

from etcd_component.etcd_api.errors import (
    AlreadyExists,
    AnswerTimeout,
    ConnectionRefused,
    NotALearner,
    NotFound,
)
from tests.unit.agent.fake_cluster import Cluster
from tests.unit.sweep.effects import effect, unrecorded

_QUERIES = (
    "/authenticate",
    "/status",
    "/list",
    "/get",
    "/range",
    "/hash",
    "/hashkv",
    "/timetolive",
)


class SweptCluster(Cluster):
    def snapshot(self):
        """Return what is compared, by name."""
        members = {f"member {number}": each for number, each in self.members.items()}
        others = {"leader": self.leader, "alarms": self.alarms, "password": self.password}
        return copy.deepcopy(members | others)

    def is_change(self, path, body):
        """A request that is not known as a query counts as a change."""
        is_query = path.endswith(_QUERIES) or body.get("action") in {"GET", "VALIDATE"}
        return path.startswith("/v3/") and not is_query

    def request(self, url, path, body=None, header=None):
        context = unrecorded()
        if self.is_change(path, json.loads(body or "{}")):
            context = effect(
                f"etcd {path.removeprefix('/v3/')} at {url}",
                failure=ConnectionRefused("connection refused"),
                lost_answer=AnswerTimeout("no answer in time"),
            )
        with context:
            return super().request(url, path, body, header)

    def start_member(self):
        """Start etcd-1 with its files as they are. Returns whether it keeps running."""
        self._start()
        return True

    def _start(self):
        self.versions[1] = self.paths.current.resolve().name
        if not self.instance.holds_member:
            self.write_data()

    def _apply(self, verb, body):
        if "ID" in body and verb in {"remove", "promote", "update"}:
            member = self.members.get(int(body["ID"]))
            if not member:
                raise NotFound("etcdserver: member not found")
            if verb == "promote" and not member["isLearner"]:
                raise NotALearner("etcdserver: can only promote a learner member")
        if verb == "add" and 1 in self.members:
            raise AlreadyExists("etcdserver: Peer URLs already exists")
        if verb == "alarm" and (int(body["memberID"]), body["alarm"]) not in self.alarms:
            return "disarm nothing"
        return super()._apply(verb, body)
