"""Nodes in memory that answer the requests of `etcd-cluster defrag`."""

import json
from dataclasses import asdict, replace

import pytest

from etcd_component.shared.patroni.scope import ScopesReading
from etcd_component.shared.protocol.endpoint import Endpoint
from etcd_component.shared.protocol.space import encode_member
from etcd_component.status.collect.scopes import ScopeReader
from tests.unit.helpers.agent_calls import answer_calls
from tests.unit.helpers.etcd.observed import answering


class Nodes:
    """Members, of which the first leads."""

    def __init__(self, size=3):
        self.members = {
            f"etcd-{seq}": answering(f"etcd-{seq}", seq, size=990, quota=1000, revision=40 + seq)
            for seq in range(1, size + 1)
        }
        self.change("etcd-1", is_leader=True)
        self.calls, self.on_defrag, self.has_alarm = [], lambda name: None, True
        self.ages = dict.fromkeys(self.members, 1000)
        self.new_ports = set()

    def change(self, name, **values):
        self.members[name] = replace(self.members[name], **values)

    def space(self):
        members = [encode_member(each) for each in self.members.values()]
        found = {"space": members, "peer_urls": [""] * len(members)}
        return json.dumps(found | {"has_alarm": self.has_alarm})

    def run_agent(self, _node, words, _seconds, stdin):
        if words[0] == "stored-scopes":
            return json.dumps({"revision": 1, "scopes": []})
        command, name = words[0], words[words.index("--name") + 1]
        if command == "endpoint":
            has_changed = name in self.new_ports
            state = Endpoint(self.ages[name], has_changed, tuple(self.members), self.has_alarm)
            return json.dumps(asdict(state))
        assert json.loads(stdin.splitlines()[0])["password"] not in " ".join(words)
        if command == "space":
            return self.space()
        self.calls.append((command, name, *words[7:]))
        if command == "defrag":
            self.on_defrag(name)
            self.change(name, size=90)
        space = f"{self.space()}\n" if command == "defrag" else ""
        return f"{name}: ok\n{space}\nresult v1: {{}}\n{name}: ok [etcd-node {command} done]\n"

    @property
    def defragmented(self):
        return [call[1] for call in self.calls if call[0] == "defrag"]


@pytest.fixture
def fake(monkeypatch):
    result = Nodes()
    answer_calls(monkeypatch, result.run_agent)
    monkeypatch.setattr(ScopeReader, "read", lambda *_, **__: ScopesReading())
    return result
