"""The search for Patroni's keys among those of other programs.

etcd cannot search by the end of a key, and reads the value of each key that it lists. To bound that
load, the search skips folders with many foreign keys once it has listed `_ALWAYS_LISTED` keys, and
skips the folder of Kubernetes at once. It reports each skip. A scope in a skipped folder may still
be found by a prefix that the caller expects (a hint), or by the lease of a member.

The search sends no transaction, because etcd may refuse transactions when its database is full.
"""

from __future__ import annotations

import base64
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from typing import Any

from etcd_component.etcd_api.auth import NO_END, prefix_end
from etcd_component.shared.patroni import keys
from etcd_component.shared.patroni.election_block import STATUS

Call = Callable[[str, Mapping[str, Any]], Mapping[str, Any]]
"""A call of a method of etcd's gateway as root, which returns the answer or raises ApiError."""

PAGE = 5000
"""The maximum number of keys in one answer."""
KUBERNETES = "/registry/"
_FIRST_PAGE = 1000
_CROWD = 500
"""The number of other programs' keys in one folder at the end of a page that makes it crowded.

The search may skip a crowded folder.
"""
_ALWAYS_LISTED, _MOST_LISTED = 20_000, 60_000
"""Limits on the listed keys.

After `_ALWAYS_LISTED` keys, crowded folders are skipped. After `_MOST_LISTED`, the rest of the
searched prefix is skipped.
"""
_MOST_LEASES = 64
_GAP = 8
"""Two wanted keys are read in one request if fewer foreign keys than this lie between them."""
_DEFAULT_NAMESPACE = b"/service/"


def all_keys(call: Call) -> dict[str, str]:
    """Return all keys with their values. Raises ApiError.

    Values are fetched only for the keys that may be Patroni's; the others map to "".
    """
    search = Search(call)
    names = [_key(entry) for entry in search.entries(b"\0", NO_END, keys_only=True)]
    search.fetch(names)
    return {**dict.fromkeys(map(keys.decode, names), ""), **search.values}


def raft_term(answer: Mapping[str, Any]) -> int:
    """Return the term in which etcd gave an answer; 0 if it names none."""
    return int(answer.get("header", {}).get("raft_term", 0))


class Search:
    """A search that collects the keys that may be Patroni's. Its methods raise ApiError."""

    def __init__(self, call: Call, *, is_stale: bool = False) -> None:
        """Prepare a search. With `is_stale` the member answers locally, which needs no quorum."""
        self._call, self._is_stale = call, is_stale
        self._listed = 0
        self._hints: set[str] = set()
        self.values: dict[str, str] = {}
        self.stamps: dict[str, tuple[int, int]] = {}
        """The lease and the last revision of each key."""
        self.term = 0
        """The Raft term in which the last keys were read."""

    def run(self, hints: Iterable[str]) -> tuple[str, ...]:
        """Search all namespaces, and return the skipped prefixes.

        `hints` are prefixes below which scopes are expected.
        """
        self._hints = set(hints)
        skipped = self._scan(b"/")
        self._scan_within(skipped, {_DEFAULT_NAMESPACE, *map(_bytes, self._hints)})
        # Look for scopes in the skipped folders through the keys of leases. Do not if only the
        # folder of Kubernetes was skipped, because each lease of Kubernetes has up to a thousand
        # keys of events.
        if {*skipped} - {_bytes(KUBERNETES)} and not self._is_stale:
            self._scan_within(skipped, map(_bytes, keys.candidates(self._leased_keys())))
        return tuple(map(keys.decode, skipped))

    def entries(self, key: bytes, end: bytes, **more: bool) -> Iterator[Mapping[str, Any]]:
        """Yield all entries of a range."""
        while True:
            answer = self._page(key, end, PAGE, **more)
            yield from answer.get("kvs", ())
            if not answer.get("more"):
                return
            key = _key(answer["kvs"][-1]) + b"\0"

    def fetch(self, names: Sequence[bytes]) -> None:
        """Read the values of the keys in `names` that are named like Patroni's.

        `names` must be consecutive keys.
        """
        texts = [*map(keys.decode, names)]
        # A block of the election may be the only key of an expected scope.
        statuses = {each + STATUS for each in self._hints}.intersection(texts)
        prefixes = keys.candidates(texts) | {each.removesuffix(STATUS) for each in statuses}
        grouped = keys.group_by_prefix(dict.fromkeys(texts, "")) if prefixes else {}
        wanted = {each + name for each in prefixes for name in grouped[each]} - self.values.keys()
        for first, last in _group_into_runs(
            index for index, key in enumerate(texts) if key in wanted
        ):
            for entry in self.entries(names[first], names[last] + b"\0"):
                key = keys.decode(_key(entry))
                self.values[key] = keys.decode(base64.b64decode(entry.get("value", "")))
                self.stamps[key] = int(entry.get("lease", 0)), int(entry.get("mod_revision", 0))

    def _scan(self, prefix: bytes) -> list[bytes]:
        """Collect the keys below a prefix, and return the prefixes that were skipped."""
        key, end, limit = prefix, prefix_end(prefix), _FIRST_PAGE
        skipped: list[bytes] = []
        names: list[bytes] = []
        while key < end:
            answer = self._page(key, end, limit, keys_only=True)
            page = [*map(_key, answer.get("kvs", ()))]
            names += page
            self._listed += len(page)
            if not answer.get("more"):
                break
            key, limit, tail = names[-1] + b"\0", PAGE, names[-_CROWD:]
            crowded = _find_prefix_to_skip(prefix, tail, self._listed)
            if crowded and not self._has_scope(tail):
                self.fetch(names)
                skipped.append(crowded)
                names, key = [], prefix_end(crowded)
        self.fetch(names)
        return skipped

    def _scan_within(self, skipped: Sequence[bytes], prefixes: Iterable[bytes]) -> None:
        for prefix in sorted(prefixes):
            is_found = f"{keys.decode(prefix)}initialize" in self.values
            if prefix.startswith(tuple(skipped)) and not (is_found or prefix in skipped):
                self._scan(prefix)

    def _has_scope(self, names: Sequence[bytes]) -> bool:
        self.fetch(names)
        values = {key: self.values[key] for key in map(keys.decode, names) if key in self.values}
        return any(map(keys.is_proven, keys.group_by_prefix(values).values()))

    def _leased_keys(self) -> Iterator[str]:
        """Yield the keys of unknown leases. etcd lists short leases, like Patroni's, first."""
        known = {lease for lease, _ in self.stamps.values()}
        leases = [each["ID"] for each in self._call("lease/leases", {}).get("leases", ())]
        for lease in [each for each in leases if int(each) not in known][:_MOST_LEASES]:
            for key in self._call("lease/timetolive", {"ID": lease, "keys": True}).get("keys", ()):
                yield keys.decode(base64.b64decode(key))

    def _page(self, key: bytes, end: bytes, limit: int, **more: bool) -> Mapping[str, Any]:
        body = {"key": _to_base64(key), "range_end": _to_base64(end), "limit": limit, **more}
        answer = self._call("kv/range", {**body, "serializable": True} if self._is_stale else body)
        self.term = raft_term(answer)
        return answer


def _find_prefix_to_skip(searched: bytes, tail: Sequence[bytes], listed: int) -> bytes | None:
    """Return the prefix that may be skipped after a page that ends with `tail`."""
    if listed > _MOST_LISTED:
        return searched
    folder = searched + tail[-1].removeprefix(searched).partition(b"/")[0] + b"/"
    may_skip = listed > _ALWAYS_LISTED or folder == _bytes(KUBERNETES)
    return folder if may_skip and tail[0].startswith(folder) else None


def _group_into_runs(indexes: Iterable[int]) -> list[tuple[int, int]]:
    runs: list[tuple[int, int]] = []
    for index in indexes:
        first = runs.pop()[0] if runs and index - runs[-1][1] <= _GAP else index
        runs.append((first, index))
    return runs


def _key(entry: Mapping[str, Any]) -> bytes:
    return base64.b64decode(entry["key"])


def _bytes(key: str) -> bytes:
    return key.encode(errors="surrogateescape")


def _to_base64(key: bytes) -> str:
    return base64.b64encode(key).decode()
