"""How the kind of token affects clients: in a rolling restart, and when a role changes.

Each client does what Patroni does through the gateway: it logs in, keeps a lease alive, reads, and
writes in a transaction. It repeats requests that are refused because of the token after a new
login, and changes to the next member when one does not answer.
"""

import threading
import time
from collections.abc import Mapping
from dataclasses import dataclass, field
from functools import partial
from statistics import median
from typing import Any, Self

from dev.bench.site import Site
from dev.bench.table import figures_table
from dev.bench.turns import in_turns
from dev.clients.gateway import Access, Member, encoded
from dev.clients.writes import longest_gap
from etcd_component.etcd_api.errors import ApiError, TokenInvalid

KINDS = ("simple", "jwt")
CLIENTS = 8
_PAUSE = 0.02
_QUIET_SECONDS = 4.0
_LOGINS = 20

Figures = dict[str, float]


@dataclass(slots=True)
class _Record:
    done: list[float] = field(default_factory=list)
    """When each request was answered (monotonic clock)."""
    seconds: list[float] = field(default_factory=list)
    """What each of these took."""
    token_errors: int = 0
    """How many were rejected because of the token."""
    logins: list[float] = field(default_factory=list)
    """How long each took."""
    unanswered: int = 0
    """How many failed for another reason."""


class _Client:
    """One Patroni: a login, a lease and a key of its own."""

    def __init__(self, access: Access, number: int) -> None:
        self.record = _Record()
        self._access = Access(access.urls, access.tls, access.password)
        self._members = [Member(url, self._access) for url in access.urls]
        self._index = number % len(self._members)
        self._key = encoded(f"/service/{number}/leader")

    def live(self, stopped: threading.Event) -> None:
        lease = self._request("lease/grant", {"TTL": 300}, stopped).get("ID")
        put = {"request_put": {"key": self._key, "value": self._key, "lease": lease}}
        while not stopped.is_set():
            self._request("lease/keepalive", {"ID": lease}, stopped)
            self._request("kv/range", {"key": self._key}, stopped)
            self._request("kv/txn", {"success": [put]}, stopped)

    def _request(
        self, path: str, body: Mapping[str, Any], stopped: threading.Event
    ) -> Mapping[str, Any]:
        while not stopped.is_set():
            member, start = self._members[self._index], time.monotonic()
            try:
                if not self._access.token:
                    self._access.renew("", member)
                    self.record.logins.append(time.monotonic() - start)
                    start = time.monotonic()
                answer: Mapping[str, Any] = member.call(path, body)
            except TokenInvalid:
                self.record.token_errors += 1
                self._access.token = ""
                continue
            except ApiError:
                self.record.unanswered += 1
                self._index = (self._index + 1) % len(self._members)
                continue
            now = time.monotonic()
            self.record.done.append(now)
            self.record.seconds.append(now - start)
            stopped.wait(_PAUSE)
            return answer
        return {}


class _Clients:
    """All clients, which run as long as the context lasts."""

    def __init__(self, access: Access) -> None:
        self._clients = [_Client(access, number) for number in range(CLIENTS)]
        self._stopped = threading.Event()
        self._threads = [
            threading.Thread(target=client.live, args=[self._stopped], daemon=True)
            for client in self._clients
        ]

    def __enter__(self) -> Self:
        for thread in self._threads:
            thread.start()
        time.sleep(_QUIET_SECONDS)
        self._start, self._before = time.monotonic(), self._sums()
        return self

    def __exit__(self, *_: object) -> None:
        self._stopped.set()
        for thread in self._threads:
            thread.join()

    def _sums(self) -> tuple[int, int, int]:
        records = [client.record for client in self._clients]
        return (
            sum(record.token_errors for record in records),
            sum(len(record.logins) for record in records),
            sum(record.unanswered for record in records),
        )

    def request(self) -> float:
        """What a request took, the median in seconds."""
        return median(seconds for client in self._clients for seconds in client.record.seconds)

    def figures(self, phase: str) -> Figures:
        """What has happened since the quiet time, and the longest silence of any client."""
        now = time.monotonic()
        gaps = [longest_gap(client.record.done, self._start, now) for client in self._clients]
        token_errors, logins, unanswered = (
            after - before for after, before in zip(self._sums(), self._before, strict=True)
        )
        return {
            f"{phase}: requests refused because of the token": token_errors,
            f"{phase}: logins": logins,
            f"{phase}: requests that failed otherwise": unanswered,
            f"{phase}: longest silence of a client, ms": 1000 * max(gaps),
        }


def _login(access: Access) -> float:
    alone = Access(access.urls, access.tls, access.password)
    member, took = Member(alone.urls[0], alone), []
    for _ in range(_LOGINS):
        start, alone.token = time.monotonic(), ""
        alone.renew("", member)
        took.append(time.monotonic() - start)
    return median(took)


def _measure(site: Site, kind: str) -> Figures:
    site.start_over(3, etcd_auth_token=kind)
    site.prepare()
    site.settle()
    access = site.access()
    figures = {"a login, ms": 1000 * _login(access)}
    site.configure(3, None, etcd_auth_token=kind, etcd_snapshot_count=20000)
    with site.restarting(3), _Clients(access) as clients:
        figures["a request, ms"] = 1000 * clients.request()
        site.prepare()
        figures |= clients.figures("rolling restart")
    with _Clients(access) as clients:
        changer = Member(access.urls[0], access)
        access.renew(access.token, changer)
        changer.call("auth/role/add", {"name": f"another-{kind}"})
        time.sleep(1)
        figures |= clients.figures("a role is added")
    return figures


def measure_tokens(site: Site, runs: int) -> str:
    """Measure each kind of token `runs` times, alternating; return a table."""
    columns = in_turns({kind: partial(_measure, site, kind) for kind in KINDS}, runs)
    rows = [
        (name.removesuffix(", ms"), name, "ms" if name.endswith(", ms") else "")
        for name in columns[KINDS[0]][0]
    ]
    return figures_table(f"{CLIENTS} clients, three members", rows, columns)
