"""Fakes of the clients of members. A member answers what the test sets, or refuses connections."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, TypeVar

from etcd_component.agent.member.turns.restart_lock import Turn
from etcd_component.etcd_api.errors import ApiError, ConnectionRefused
from etcd_component.etcd_api.members import Alarm, Member, MemberStatus, Versions
from tests.unit.agent.fake_etcd import instance

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from etcd_component.agent.runtime.instance import Instance

_Answer = TypeVar("_Answer")


@dataclass
class FakeMembers:
    """Replaces `EtcdClient`."""

    lists: dict[str, tuple[Member, ...] | ApiError] = field(default_factory=dict)
    """The member list or error, by peer URL."""
    running: dict[str, Versions] = field(default_factory=dict)
    """The versions of running members, by peer URL."""
    texts: dict[tuple[str, str], str] = field(default_factory=dict)
    """Response bodies, by URL and path."""
    ready: set[tuple[str, tuple[str, ...]]] = field(default_factory=set)
    """Client URLs of ready members, each with the checks that the request excludes."""

    def members(self, peer_url: str, seconds: float | None = None) -> tuple[Member, ...]:
        result = self.lists.get(peer_url, ConnectionRefused("connection refused"))
        if isinstance(result, ApiError):
            raise result
        return result

    def versions_or_none(self, url: str) -> Versions | None:
        return self.running.get(url)

    def text(self, url: str, path: str, seconds: float | None = None) -> str:
        if (url, path) not in self.texts:
            raise ConnectionRefused("connection refused")
        return self.texts[url, path]

    def is_ready(self, client_url: str, exclude: Iterable[str] = ()) -> bool:
        return (client_url, tuple(exclude)) in self.ready

    def metrics(self, client_url: str, seconds: float | None = None) -> str:
        return self.texts.get((client_url, "/metrics"), "")

    def metric(self, client_url: str, name: str) -> float | None:
        for line in self.metrics(client_url).splitlines():
            if line.startswith(f"{name} "):
                return float(line.split()[1])
        return None


@dataclass
class FakeSession:
    """Replaces `Session`."""

    endpoint: str
    member_list: tuple[Member, ...] | ApiError = ()
    alarm_list: tuple[Alarm, ...] | ApiError = ()
    statuses: dict[str, MemberStatus | ApiError] = field(default_factory=dict)
    """The status or error, by client URL."""
    error: ApiError | None = None
    """Raised by each call."""
    calls: list[tuple[str, Mapping[str, Any], str]] = field(default_factory=list)
    client: FakeMembers = field(default_factory=FakeMembers)

    def choose_near(self, instance: Instance) -> None:
        """Keep the endpoint."""

    def list_members(self) -> tuple[Member, ...]:
        return _value_or_raise(self.member_list)

    def alarms(self) -> tuple[Alarm, ...]:
        return _value_or_raise(self.alarm_list)

    def status(self, url: str = "") -> MemberStatus:
        return _value_or_raise(self.statuses[url or self.endpoint])

    def call(
        self, method: str, body: Mapping[str, Any], url: str = "", seconds: float = 10
    ) -> dict[str, Any]:
        self.calls.append((method, body, url))
        if self.error:
            raise self.error
        return {}


class FreeTurn(Turn):
    """The turn in a cluster where no other run wants it."""

    def __init__(self, *_: object) -> None:
        super().__init__(instance(), 0)

    def take(self) -> None:
        self._valid_until = float("inf")


def _value_or_raise(answer: _Answer | ApiError) -> _Answer:
    if isinstance(answer, ApiError):
        raise answer
    return answer
