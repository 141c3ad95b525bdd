"""The parser that turns Patroni's keys into scopes.

A value may hold a password or junk, so only names, states and numbers are taken from it.
"""

from __future__ import annotations

import json
import re
from collections import Counter
from typing import TYPE_CHECKING, Any

from etcd_component.shared.io.printable import printable
from etcd_component.shared.patroni.election_block import STATUS, is_block
from etcd_component.shared.patroni.keys import MEMBERS, candidates, group_by_prefix, is_proven
from etcd_component.shared.patroni.scope import V3, Scope, Server, client_prefix, slot_name
from etcd_component.shared.values.json_object import json_object

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Mapping

_LONGEST_NAME = 253
_WORDS = "[a-z][a-z_ ()0-9]{0,39}"
_COUNTED_STANDBYS = re.compile(r"(?:(?:any|first)\s+)?([0-9]{1,3})\s*\((.*)\)", re.IGNORECASE)
_HOST = re.compile(r"(?:\[([0-9a-fA-F:.]{2,45})\]|([\w.-]{1,253}))(?::\d+)?(?:/|$)", re.ASCII)


def parse_scopes(
    values: Mapping[str, str], api: str = V3, stamps: Mapping[str, tuple[int, int]] | None = None
) -> list[Scope]:
    """Return the scopes among these keys, in any namespace, ordered by prefix.

    `stamps` has the lease and the revision of each key.
    """
    grouped = group_by_prefix(values)
    proven = {prefix for prefix in candidates(values) if is_proven(grouped[prefix])}
    names = _name_scopes(proven - _find_parents(grouped))
    found = (_scope(each, names[each], grouped[each], api, stamps or {}) for each in sorted(names))
    blocked = find_blocks(values)
    return [scope for scope in found if scope.servers or scope.system_id or scope.prefix in blocked]


def find_blocks(values: Mapping[str, str]) -> tuple[str, ...]:
    """Return the prefixes that have no leader, and whose election a restore blocks."""
    grouped = group_by_prefix(values)
    blocked = {prefix for prefix, keys in grouped.items() if is_block(keys.get(STATUS, ""))}
    blocked -= _find_parents(grouped)
    return tuple(sorted(each for each in blocked if "leader" not in grouped[each]))


def _find_parents(grouped: Mapping[str, Mapping[str, str]]) -> set[str]:
    """Return the prefixes that have only the keys of a block, and a scope below them.

    A restore that knew no scope below a client's prefix has written its block there. If that is the
    parent of Citus groups, or a namespace, Patroni neither reads nor ends the block.
    """
    proven = [prefix for prefix, keys in grouped.items() if is_proven(keys)]
    return {
        prefix
        for prefix, keys in grouped.items()
        if keys.keys() <= {STATUS, "initialize"} and not keys.get("initialize")
        if any(each != prefix and each.startswith(prefix) for each in proven)
    }


def parse_positive(value: object, default: int) -> int:
    """Return `value` as a positive number of up to six digits, or else `default`.

    `value` may be a number or a string.
    """
    return int(_text_if_matching("[1-9][0-9]{0,5}", value) or default)


def _name_scopes(prefixes: Collection[str]) -> dict[str, str]:
    short = {each: each[client_prefix(each, prefixes).rfind("/", 0, -1) + 1 :] for each in prefixes}
    uses = Counter(short.values())
    return {each: _name((name if uses[name] == 1 else each)[:-1]) for each, name in short.items()}


def _scope(
    prefix: str, name: str, keys: Mapping[str, str], api: str, stamps: Mapping[str, tuple[int, int]]
) -> Scope:
    config, status, failsafe, sync = (
        json_object(keys.get(key, "")) for key in ("config", "status", "failsafe", "sync")
    )
    members = {key: json_object(keys[key]) for key in sorted(keys) if key.startswith(MEMBERS)}
    slots, is_failsafe = status.get("retain_slots"), _is_on(config.get("failsafe_mode"))
    # Ignore the key `failsafe` while that mode is off: Patroni leaves the key in place and stops
    # updating it.
    roster = [*failsafe] if is_failsafe else []
    synchronous = f"{sync.get('leader') or ''},{sync.get('sync_standby') or ''}".split(",")
    mode, is_standby = config.get("synchronous_mode"), _has_source(config.get("standby_cluster"))
    is_synchronous = (_is_on(mode) or str(mode).lower() == "quorum") and not is_standby
    standbys_per_commit, commit_standbys = _commit_standbys(
        {} if is_standby else config, is_synchronous=is_synchronous
    )
    timeline, promoted = _last_promotion(keys.get("history", ""))
    return Scope(
        prefix,
        api,
        servers=tuple(
            _server(key.removeprefix(MEMBERS), data, *stamps.get(prefix + key, (0, 0)))
            for key, data in members.items()
            if "conn_url" in data or "api_url" in data
        ),
        leader=_leader(keys),
        system_id=_text_if_matching("[0-9]{10,20}", keys.get("initialize")),
        is_paused=_is_on(config.get("pause")) if config else None,
        roster=_slot_names(roster + (slots if isinstance(slots, list) else [])),
        synchronous=_slot_names(synchronous),
        is_standby=is_standby,
        name=name,
        is_failsafe=is_failsafe,
        is_synchronous=is_synchronous,
        ttl=parse_positive(config.get("ttl"), Scope.ttl),
        loop_wait=parse_positive(config.get("loop_wait"), Scope.loop_wait),
        retry_timeout=parse_positive(config.get("retry_timeout"), Scope.retry_timeout),
        timeline=timeline,
        promoted=promoted,
        position=_integer(status.get("optime", keys.get("optime/leader")), 0),
        maximum_lag=_integer(config.get("maximum_lag_on_failover"), Scope.maximum_lag),
        standbys_per_commit=standbys_per_commit,
        commit_standbys=commit_standbys,
    )


def _commit_standbys(
    config: Mapping[str, Any], *, is_synchronous: bool
) -> tuple[int, tuple[str, ...]]:
    """Return how many standbys a commit needs in any case, and their names unless any will do."""
    section = config.get("postgresql")
    parameters = section.get("parameters") if isinstance(section, dict) else None
    parameters = parameters if isinstance(parameters, dict) else {}
    if str(parameters.get("synchronous_commit")).lower() in {"local", "off", "false", "no", "0"}:
        return 0, ()
    if is_synchronous:  # Patroni then names the standbys, and drops those that are gone.
        return int(_is_on(config.get("synchronous_mode_strict"))), ()
    setting = str(parameters.get("synchronous_standby_names") or "").strip()
    counted = _COUNTED_STANDBYS.fullmatch(setting)
    names = [each.strip(' "') for each in (counted[2] if counted else setting).split(",")]
    count = int(counted[1]) if counted else int(bool(setting))
    return count, () if "*" in names else _slot_names(each[:_LONGEST_NAME] for each in names)


def _last_promotion(history: str) -> tuple[int, str]:
    """Return the current timeline and the member that began it.

    Each line has the timeline that ended, a position, a reason, and perhaps a time and a name.
    """
    try:
        lines = json.loads(history or "[]")
    except (ValueError, RecursionError):
        return 0, ""
    if lines == []:
        return 1, ""
    last = lines[-1] if isinstance(lines, list) else None
    if not (isinstance(last, list) and last and (ended := parse_positive(last[0], 0))):
        return 0, ""
    return ended + 1, _text_if_matching(r"[\w.-]{1,253}", last[4] if last[4:] else None)


def _integer(value: object, default: int) -> int:
    return int(_text_if_matching("-?[0-9]{1,20}", value) or default)


def _is_streaming(data: Mapping[str, Any]) -> bool | None:
    """Return whether a member streams; None before Patroni 3.1, which may not publish that."""
    if "replication_state" in data:
        return bool(data["replication_state"] == "streaming")
    release = re.match(r"([0-9]{1,4})\.([0-9]{1,4})", str(data.get("version")))
    is_told = release and (int(release[1]), int(release[2])) >= (3, 1) and "xlog_location" in data
    return False if is_told else None


def _is_barred(tags: object) -> bool:
    """Return whether tags forbid a failover (`patroni/tags.py`)."""
    if not isinstance(tags, dict):
        return False
    if tags.get("nofailover") is not None:
        return bool(tags["nofailover"])
    return _integer(tags.get("failover_priority"), 1) <= 0


def _server(name: str, data: Mapping[str, Any], lease: int, revision: int) -> Server:
    hosts = (_host(str(data.get(key))) for key in ("api_url", "conn_url"))
    tags = data.get("tags")
    return Server(
        _name(name),
        is_primary=data.get("role") in ("primary", "master", "promoted"),
        is_running=data.get("state") == "running",
        is_paused=bool(data.get("pause")),
        version=_text_if_matching(r"[0-9]{1,4}(\.[0-9]{1,4}){1,3}", data.get("version")),
        role=_text_if_matching(_WORDS, data.get("role")),
        state=_text_if_matching(_WORDS, data.get("state")),
        timeline=parse_positive(data.get("timeline"), 0),
        hosts=tuple(dict.fromkeys(filter(None, hosts))),
        lease=lease,
        revision=revision,
        position=_integer(data.get("xlog_location"), 0),
        is_streaming=_is_streaming(data),
        uses_archive=isinstance(tags, dict) and _is_on(tags.get("nostream")),
        is_barred=_is_barred(tags),
    )


def _leader(keys: Mapping[str, str]) -> str:
    """Return the leader's name, or `?` for a value that is no name and so may be a secret."""
    value = keys.get("leader", "")
    return _name(value) if MEMBERS + value in keys or re.fullmatch(r"[\w.-]*", value) else "?"


def _host(url: str) -> str:
    """Return the host of a URL.

    `urlsplit` is not used, because it would return part of a login that contains a slash.
    """
    login, _, rest = url.partition("://")[2].rpartition("@")
    # Return no host if a question mark precedes the last `@`. That `@` may be inside a password
    # among the URL's parameters, and the text after it would be part of the password.
    match = None if "?" in login else _HOST.match(rest)
    return (match[1] or match[2]).lower() if match else ""


def _name(text: str) -> str:
    return printable(text[:_LONGEST_NAME])[:_LONGEST_NAME]


def _text_if_matching(pattern: str, value: object) -> str:
    return str(value) if isinstance(value, (str, int)) and re.fullmatch(pattern, str(value)) else ""


def _has_source(standby: object) -> bool:
    """Return whether Patroni obeys a `standby_cluster` (`patroni/global_config.py`)."""
    return isinstance(standby, dict) and any(map(standby.get, ("host", "port", "restore_command")))


def _is_on(value: object) -> bool:
    """Read a switch as Patroni does, for which the text `off` is false."""
    return str(value).lower() in {"on", "true", "yes", "1"}


def _slot_names(names: Iterable[object]) -> tuple[str, ...]:
    return tuple(sorted(map(slot_name, {str(name).strip() for name in names} - {"", "*"})))
