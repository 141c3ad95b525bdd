"""A fake etcd client without network access: the test sets the answers, and calls are recorded."""

from __future__ import annotations

from dataclasses import dataclass, field
from pathlib import Path
from typing import TYPE_CHECKING, Any, cast

from etcd_component.agent.decide.peer_reports import FORMED, PeerState
from etcd_component.agent.etcd.session import Credentials, Session
from etcd_component.agent.runtime.instance import Instance
from etcd_component.agent.system.waits import Waits
from etcd_component.etcd_api.connection import Connection
from etcd_component.etcd_api.members import Member
from etcd_component.shared.machine.paths import Paths

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from etcd_component.agent.etcd.client import EtcdClient


Answer = dict[str, Any]
ROOT = '{"name": "root", "password": "desired"}\n{"name": "root", "password": "former"}\n'


@dataclass(frozen=True)
class Call:
    url: str
    method: str
    body: Mapping[str, Any]
    token: str
    seconds: float = field(default=10, compare=False)


@dataclass
class FakeClient:
    """A client whose calls return or raise what `answer` does."""

    answer: Callable[[Call], Answer]
    absent: tuple[str, ...] = ()
    """Peer URLs of members that do not run."""
    calls: list[Call] = field(default_factory=list)

    def connection(self, url: str) -> FakeConnection:
        return FakeConnection(self, url)

    def probe(self, peer_url: str) -> PeerState:
        return PeerState("not-running" if peer_url in self.absent else FORMED)

    @property
    def methods(self) -> list[str]:
        return [call.method for call in self.calls]


@dataclass
class FakeConnection:
    client: FakeClient
    url: str

    def call(
        self, method: str, body: Mapping[str, Any], token: str = "", seconds: float = 10
    ) -> Answer:
        call = Call(self.url, method, body, token, seconds)
        self.client.calls.append(call)
        return self.client.answer(call)

    log_in = Connection.log_in


def session(client: FakeClient, **waits: float) -> Session:
    """A session of root. All wait limits are 0 except those in `waits`."""
    names = ("login", "access", "members", "remove", "distrust", "leave")
    limits = {**dict.fromkeys(names, 0.0), **waits}
    root_session = Session(cast("EtcdClient", client), Credentials(ROOT), Waits(**limits))
    root_session.endpoint = "https://one:2379"
    root_session.token = "token"
    return root_session


def instance() -> Instance:
    peer = "https://one:2380"
    data = Path("/data/etcd")
    return Instance(Paths("etcd"), "etcd-1", data, data, peer, peer, "https://one:2379")


def member(number: int, *, learner: bool = False, started: bool = True) -> Member:
    name = f"etcd-{number}" if started else ""
    client_urls = (f"https://m{number}:2379",) if started else ()
    return Member(number, name, (f"https://m{number}:2380",), client_urls, learner)
