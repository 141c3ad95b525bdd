"""The reader of all Patroni scopes in a running cluster.

The agent, the status and the checks before an update use it.
"""

from __future__ import annotations

import time
from dataclasses import replace
from typing import TYPE_CHECKING, Any

from etcd_component.etcd_api.caller import call_each
from etcd_component.etcd_api.errors import AnswerTimeout, ApiError, Passing
from etcd_component.shared.patroni import parser
from etcd_component.shared.patroni.scope import Scope, ScopesReading, Server
from etcd_component.shared.patroni.search import Call, Search, raft_term

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping, Sequence


def read(
    call: Call, hints: Collection[str] = (), *, leases: bool = True, has_quorum: bool = True
) -> ScopesReading:
    """Read the scopes in any namespace. An ApiError becomes the reading's `error`.

    `hints` are prefixes below which scopes are expected. With `leases`, also query the age of each
    leader's lease, and of all leases in a scope whose leader is missing or has missed a renewal.
    Without a quorum, the member answers from its own data, and the reading `is_stale`.
    """
    try:
        return _read(call, hints, leases=leases and has_quorum, is_stale=not has_quorum)
    except ApiError as error:
        if has_quorum and isinstance(error, (Passing, AnswerTimeout)):
            return read(call, hints, has_quorum=False)
        return ScopesReading(error=str(error) or type(error).__name__)
    except (KeyError, TypeError, ValueError, AttributeError):
        return ScopesReading(error="the answer is not one of etcd's")


def _read(call: Call, hints: Collection[str], *, leases: bool, is_stale: bool) -> ScopesReading:
    search = Search(call, is_stale=is_stale)
    skipped = search.run(hints)
    scopes = parser.parse_scopes(search.values, stamps=search.stamps)
    began = time.monotonic()
    answers = {}
    if leases:
        answers = _query_leases(call, [each.leading for each in scopes if each.leading])
        scopes = [_with_lease_ages(each, answers) for each in scopes]
        doubtful = (each for each in scopes if not each.leading or each.is_silent(each.leading))
        answers |= _query_leases(call, [server for each in doubtful for server in each.servers])
        scopes = [_with_lease_ages(each, answers) for each in scopes]
    terms = {search.term, *map(raft_term, answers.values())}
    term = terms.pop() if len(terms) == 1 else 0
    blocked = parser.find_blocks(search.values)
    return ScopesReading(
        tuple(scopes), "", is_stale, term, began, time.monotonic(), skipped, blocked
    )


def _query_leases(call: Call, servers: Sequence[Server]) -> dict[int, Mapping[str, Any]]:
    leases = [each.lease for each in servers if each.lease and each.lease_age is None]
    bodies = [{"ID": str(each)} for each in leases]
    return dict(zip(leases, call_each(call, "lease/timetolive", bodies)))


def _with_lease_ages(scope: Scope, answers: Mapping[int, Mapping[str, Any]]) -> Scope:
    def aged(server: Server) -> Server:
        if (answer := answers.get(server.lease)) is None:
            return server
        # For a lease that has just expired, etcd answers with the TTL -1 and without `grantedTTL`,
        # so fall back on the scope's `ttl`.
        age = int(answer.get("grantedTTL", scope.ttl)) - int(answer.get("TTL", 0))
        return replace(server, lease_age=age)

    return replace(scope, servers=tuple(map(aged, scope.servers)))
