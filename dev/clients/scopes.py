"""The keys of many scopes, written and renewed as that many Patronis would."""

import json
import threading
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from itertools import cycle

from dev.clients.gateway import Access, Member, encoded
from etcd_component.etcd_api.errors import ApiError

_TTL, _LOOP_WAIT, _MEMBERS = 30, 10, 3


def put_all(member: Member, entries: Sequence[tuple[str, str, str]]) -> None:
    """Write up to 128 keys, each with a value and a lease, or `0` for none."""
    puts = [
        {"request_put": {"key": encoded(key), "value": encoded(value), "lease": lease}}
        for key, value, lease in entries
    ]
    member.call("kv/txn", {"success": puts}, seconds=60)


@contextmanager
def live_scopes(access: Access, count: int) -> Iterator[None]:
    """Keep so many scopes below /service/ alive, with Patroni's default times."""
    members, stopped = access.sessions(), threading.Event()
    members[0].log_in()
    leases = [each for number in range(count) for each in _create(members[0], f"pg-{number}")]
    thread = threading.Thread(target=_renew, args=[members, leases, stopped], daemon=True)
    thread.start()
    try:
        yield
    finally:
        stopped.set()
        thread.join()


def _create(member: Member, scope: str) -> list[str]:
    leases = [member.call("lease/grant", {"TTL": _TTL})["ID"] for _ in range(_MEMBERS)]
    config = {"ttl": _TTL, "loop_wait": _LOOP_WAIT, "retry_timeout": 10, "failsafe_mode": True}
    keys = [
        ("initialize", "7400000000000000001", "0"),
        ("config", json.dumps(config), "0"),
        ("status", json.dumps({"optime": 1}), "0"),
        ("leader", "db-0", leases[0]),
    ]
    for number, lease in enumerate(leases):
        host = f"127.0.1.{number + 1}"
        value = {
            "conn_url": f"postgres://{host}:5432/postgres",
            "api_url": f"http://{host}:8008/patroni",
            "state": "running",
            "role": "replica" if number else "primary",
            "version": "4.1.5",
            "timeline": 1,
            "xlog_location": 1,
        }
        if number:
            value["replication_state"] = "streaming"
        keys.append((f"members/db-{number}", json.dumps(value), lease))
    put_all(member, [(f"/service/{scope}/{key}", value, lease) for key, value, lease in keys])
    return leases


def _renew(members: list[Member], leases: Sequence[str], stopped: threading.Event) -> None:
    due = time.monotonic()
    for lease in cycle(leases):
        due += _LOOP_WAIT / len(leases)
        if stopped.wait(due - time.monotonic()):
            return
        while not (_has_renewed(members[0], lease) or stopped.wait(0.05)):
            members.append(members.pop(0))
            with suppress(ApiError):
                members[0].log_in()


def _has_renewed(member: Member, lease: str) -> bool:
    try:
        member.call("lease/keepalive", {"ID": lease})
    except ApiError:
        return False
    return True
