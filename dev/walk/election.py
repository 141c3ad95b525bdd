"""Clients that elect a holder as Patroni does: a lease, keep-alives, and compare-and-swap.

election = Election(directory, stack.output("clients")["writer"])
...                                 # after an update: election.give(output)
outcome = election.settle()         # outcome.overlaps and outcome.losses must be empty
election.stop()
"""

from __future__ import annotations

import itertools
import threading
import time
from collections.abc import Callable, Iterable, Mapping
from contextlib import closing, suppress
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from ssl import SSLContext
from typing import Any

from dev.clients.gateway import encoded
from dev.waiting import TimedOut, eventually
from etcd_component.etcd_api.connection import Connection, client_context
from etcd_component.etcd_api.errors import ApiError

TTL = 30
"""Seconds, Patroni's default. A restart takes no less time in a lab, so this is not scaled down."""
_LOOP_WAIT = 0.5
"""Seconds between two rounds. Patroni's 10 would give few elections in a step."""
_REQUEST = 3
"""Seconds for one request: Patroni divides its `retry_timeout` of 10 among the members."""
_ROUNDS_HELD = 4
"""After so many rounds the holder gives the key up, as in a switchover."""

Call = Callable[[str, Mapping[str, Any]], Mapping[str, Any]]
"""A method of etcd's gateway and its body, to its answer. Raises ApiError."""


@dataclass
class Term:
    """The time in which a contender may act as the holder, in seconds of one clock."""

    holder: str
    start: float
    end: float


def overlaps(terms: Iterable[Term]) -> list[str]:
    """A sentence for each two terms of different holders that overlap."""
    return [
        f"{first.holder} and {second.holder} for {seconds:.3f} s"
        for first, second in itertools.combinations(terms, 2)
        if first.holder != second.holder
        and (seconds := min(first.end, second.end) - max(first.start, second.start)) > 0
    ]


class Contender:
    """One client's decisions, and what it has believed. It does no input or output itself."""

    def __init__(self, name: str, key: str, clock: Callable[[], float] = time.monotonic) -> None:
        """All contenders of an election have the same `key` and `clock`."""
        self.name = name
        self.terms: list[Term] = []
        self.losses: list[str] = []
        """What it has lost without giving it up."""
        self._key, self._clock = encoded(key), clock
        self._lease = ""
        self._term: Term | None = None
        self._rounds_held = 0

    def take_turn(self, call: Call) -> None:
        """Keep the lease alive, then take, keep or give up the key. Raises ApiError."""
        expires = self._refresh(call)
        (pair,) = call("kv/range", {"key": self._key}).get("kvs") or [{}]
        is_own = pair.get("lease") == self._lease
        if self._term and not is_own:
            self._lose("its key, although its lease lives")
        if pair and not is_own:
            return
        revision = pair.get("mod_revision", 0)
        if self._rounds_held >= _ROUNDS_HELD:
            self._end_term()
            self._swap(call, revision, {"request_delete_range": {"key": self._key}})
            return
        # The holder writes too, so that a delete that has timed out cannot take effect later.
        put = {"key": self._key, "value": encoded(self.name), "lease": self._lease}
        if self._swap(call, revision, {"request_put": put}):
            if self._term is None:
                self._term = Term(self.name, self._clock(), expires)
                self.terms.append(self._term)
            self._term.end = expires
            self._rounds_held += 1

    def _refresh(self, call: Call) -> float:
        """Returns until when etcd must keep the lease."""
        sent = self._clock()
        if self._lease and not call("lease/keepalive", {"ID": self._lease})["result"].get("TTL"):
            self._lease = ""
            self._lose("its lease")
        if not self._lease:
            self._lease = call("lease/grant", {"TTL": TTL})["ID"]
        return sent + TTL

    def _swap(self, call: Call, revision: int, request: Mapping[str, Any]) -> bool:
        unchanged = {"key": self._key, "target": "MOD", "mod_revision": revision}
        return bool(call("kv/txn", {"compare": [unchanged], "success": [request]}).get("succeeded"))

    def _lose(self, what: str) -> None:
        self.losses.append(f"{self.name} has lost {what}")
        self._end_term()

    def _end_term(self) -> None:
        if self._term:
            self._term.end = min(self._term.end, self._clock())
        self._term, self._rounds_held = None, 0


@dataclass(frozen=True)
class Outcome:
    """What has happened in an election since the last outcome."""

    terms: int
    overlaps: list[str]
    """Times with two holders."""
    losses: list[str]
    """Leases and keys that were lost without an excuse."""
    stuck: list[str]
    """Contenders that get no answers, with their last errors."""


class Election:
    """Three contenders for one key below a client's prefix, from construction to `stop`.

    A restore takes the key back in time, so stop the election before one and begin another.
    """

    def __init__(self, directory: Path, output: Mapping[str, Any]) -> None:
        """`output` is the client's entry in the stack output `clients`; files go to `directory`."""
        self._directory = directory
        self._access = self._load(output)
        self._is_excused = False
        self._settled = 0.0
        self._stopped = threading.Event()
        key = f"{output['keys']}leader"
        self._contenders = [Contender(f"contender-{number}", key) for number in (1, 2, 3)]
        self._last_turn = dict.fromkeys(self._contenders, 0.0)
        """When the last turn of each began that has succeeded."""
        self._last_error = dict.fromkeys(self._contenders, "")
        self._threads = [
            threading.Thread(target=self._contend, args=(contender, first), daemon=True)
            for first, contender in enumerate(self._contenders)
        ]
        for thread in self._threads:
            thread.start()

    def give(self, output: Mapping[str, Any]) -> None:
        """Give the contenders new certificates, endpoints and password.

        If the update has changed the password or all endpoints, they were locked out until now.
        """
        former, _ = self._access
        is_reachable = set(former["endpoints"]) & set(output["endpoints"])
        if former["password"] != output["password"] or not is_reachable:
            self.excuse()
        self._access = self._load(output)

    def excuse(self) -> None:
        """Announce a fault: until the next outcome, leases may be lost."""
        self._is_excused = True

    def settle(self, seconds: float = 60) -> Outcome:
        """Wait until each contender has had a new turn, in which it would notice a loss."""
        begun = time.monotonic()
        with suppress(TimedOut):  # The outcome names those that are stuck.
            eventually("a turn of each contender", lambda: not self._waiting(begun), seconds)
        terms = [
            term for each in self._contenders for term in each.terms if term.end > self._settled
        ]
        losses = [each.losses.pop(0) for each in self._contenders for _ in each.losses[:]]
        stuck = [f"{each.name}: {self._last_error[each]}" for each in self._waiting(begun)]
        outcome = Outcome(len(terms), overlaps(terms), [] if self._is_excused else losses, stuck)
        self._is_excused, self._settled = False, begun
        return outcome

    def stop(self) -> None:
        """Stop the contenders. Their leases expire."""
        self._stopped.set()
        for thread in self._threads:
            thread.join()

    def _waiting(self, since: float) -> list[Contender]:
        return [each for each, turn in self._last_turn.items() if turn < since]

    def _load(self, output: Mapping[str, Any]) -> tuple[Mapping[str, Any], SSLContext]:
        files = {name: self._directory / f"election.{name}" for name in ("ca", "cert", "key")}
        for name, file in files.items():
            file.touch(mode=0o600)
            file.write_text(output[name])
        return output, client_context(*files.values())

    def _contend(self, contender: Contender, first: int) -> None:
        """Stay with one member until it fails, then log in at the next one."""
        for attempt in itertools.count(first):
            access = output, tls = self._access
            endpoint = output["endpoints"][attempt % len(output["endpoints"])]
            with closing(Connection(f"https://{endpoint}", tls)) as connection:
                try:
                    login = {"name": output["user"], "password": output["password"]}
                    token = connection.log_in(login, _REQUEST)
                    call = partial(connection.call, token=token, seconds=_REQUEST)
                    while access is self._access and not self._stopped.is_set():
                        begun = time.monotonic()
                        contender.take_turn(call)
                        self._last_turn[contender] = begun
                        self._stopped.wait(_LOOP_WAIT)
                except ApiError as error:
                    self._last_error[contender] = f"{endpoint}: {error}"
            if self._stopped.wait(_LOOP_WAIT):
                return
