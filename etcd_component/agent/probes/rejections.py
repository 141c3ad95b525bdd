"""Rejected logins, denied writes and failed handshakes in etcd's log.

etcd logs them as warnings, so a member with a higher log level or a log file shows none.
"""

from __future__ import annotations

import json
import re
from dataclasses import replace
from typing import TYPE_CHECKING

from etcd_component.agent.system import systemd
from etcd_component.shared.diagnosis.rejections import (
    HANDSHAKE,
    LOGIN,
    NO_CERTIFICATE,
    NO_SUITE,
    NO_VERSION,
    PERMISSION,
    RECENT_SECONDS,
    REVOKED,
    Rejection,
)
from etcd_component.shared.values.parsing import first_group, without_port

if TYPE_CHECKING:
    from collections.abc import Iterable

_LINES = 3000
_MOST_OF_A_KIND = 300
_LENGTH = 200

_HANDSHAKES = ("rejected connection on client endpoint", "rejected connection")
"""The log messages for a failed handshake. Early releases of 3.5 do not name the port."""
_LOGIN = "invalid authentication was requested"
_WRITE = "failed to apply request"

_REASONS = (
    # With TLS 1.3, OpenSSL sends its alert unencrypted, which Go reports as a bad MAC.
    (
        "bad record MAC|remote error: tls: .*certificate",
        "the client does not accept the member's certificate",
    ),
    ("unknown authority", "the client's certificate is of a CA that the member does not trust"),
    ("revoked", REVOKED),
    ("expired or is not yet valid", "the client's certificate has expired or is not valid yet"),
    ("provide a certificate", NO_CERTIFICATE),
    ("x509:|certificate", "the member does not accept the client's certificate"),
    ("unsupported versions|protocol version", NO_VERSION),
    ("no cipher suite", NO_SUITE),
)
"""Patterns of TLS errors, and what each means.

Other errors, such as EOF, a reset or plain HTTP, come from port scanners and health checks.
"""


def read_recent(lines: Iterable[tuple[float, str]]) -> tuple[Rejection, ...]:
    """Return what etcd has rejected recently, the newest first. `lines` come from `read_log`."""
    return read((age, line) for age, line in lines if age <= RECENT_SECONDS)


def read_log(unit: str, seconds: float) -> list[tuple[float, str]]:
    """Return a limited number of log lines from the last `seconds`, for `read`."""
    return systemd.recent_journal(unit, seconds, _LINES)


def read(lines: Iterable[tuple[float, str]]) -> tuple[Rejection, ...]:
    """Count the rejections in lines of the log, which come with their age, the newest first."""
    found: dict[Rejection, Rejection] = {}
    room = dict.fromkeys((HANDSHAKE, LOGIN, PERMISSION), _MOST_OF_A_KIND)
    for age, line in lines:
        rejection = _rejection(_fields(line))
        if rejection is None:
            continue
        if known := found.get(rejection):
            found[rejection] = replace(known, count=known.count + 1)
        elif room[rejection.kind]:
            room[rejection.kind] -= 1
            found[rejection] = replace(rejection, age=age)
    return tuple(found.values())


def _fields(line: str) -> dict[str, str]:
    """Decode a line in the format `json`, or in `console`, whose last column is JSON."""
    if not any(event in line for event in (*_HANDSHAKES, _LOGIN, _WRITE)):
        return {}
    columns, brace, rest = line.partition("{")
    try:
        fields = json.loads(brace + rest)
    except (ValueError, RecursionError):
        return {}
    event = first_group(r"\.go:\d+\s+(.*\S)", columns)
    return {"msg": event, **{name: str(value) for name, value in fields.items()}}


def _rejection(fields: dict[str, str]) -> Rejection | None:
    event, error = fields.get("msg"), fields.get("error", "")
    if event == _LOGIN:
        return Rejection(LOGIN, fields.get("user", "")[:_LENGTH])
    if event == _WRITE and "permission denied" in error:
        user, key = (
            first_group(rf'\b{name}: ?"((?:[^"\\]|\\.)*)"', fields.get("request", ""))[:_LENGTH]
            for name in ("username", "key")
        )
        return Rejection(PERMISSION, user, key)
    if event in _HANDSHAKES:
        address = without_port(fields.get("remote-addr", "")).strip("[]")
        for pattern, reason in _REASONS:
            if re.search(pattern, error):
                return Rejection(HANDSHAKE, address[:_LENGTH], reason)
    return None
