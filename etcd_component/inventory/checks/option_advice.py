"""Warnings about `etcd_options` that work, but that risk data, access or availability."""

import re
from collections.abc import Callable, Iterator, Mapping
from types import MappingProxyType
from typing import Any, Final

from etcd_component.advice.text import Text, parameter
from etcd_component.etcd_api import minors
from etcd_component.inventory.building import options
from etcd_component.inventory.option_faults.logs import TO_JOURNAL
from etcd_component.shared.values.sizes import MIB

_LOWEST_COST: Final = 4
_BCRYPT_COST: Final = 10
_UNDETECTED: Final = "a member with corrupt data is not detected, and answers with wrong values"
_KEEPS_ALL: Final = "etcd deletes none of these files, until the disk is full"


def _is_off(value: Any) -> bool:
    return not value


def _is_remote_http(urls: str) -> bool:
    return bool(re.search(r"http://(?!127\.|localhost:|\[::1\])", urls))


_RISKS: Final[Mapping[str, tuple[Callable[[Any], bool], str]]] = MappingProxyType(
    {
        "unsafe-no-fsync": (bool, "a power failure loses acknowledged writes, or corrupts data"),
        "pre-vote": (_is_off, "a member that returns from a partition deposes the leader"),
        "initial-corrupt-check": (_is_off, _UNDETECTED),
        "compact-hash-check-enabled": (_is_off, _UNDETECTED),
        "InitialCorruptCheck": (_is_off, _UNDETECTED),
        "CompactHashCheck": (_is_off, _UNDETECTED),
        "max-wals": (_is_off, _KEEPS_ALL),
        "max-snapshots": (_is_off, _KEEPS_ALL),
        "max-txn-ops": (_is_off, "etcd refuses all transactions, and Patroni needs them"),
        "max-request-bytes": (
            lambda size: MIB // 1024 <= size < MIB // 16 or size > 10 * MIB,
            "smaller than 64KiB it refuses ordinary writes, larger than 10MiB it delays heartbeats",
        ),
        "enable-pprof": (bool, "every client certificate can read profiles, without a login"),
        "peer-skip-client-san-verification": (bool, "a member's key works from any address"),
        "bcrypt-cost": (
            lambda cost: _LOWEST_COST <= cost < _BCRYPT_COST,
            f"below {_BCRYPT_COST}, passwords are easier to guess from a backup",
        ),
        "listen-metrics-urls": (_is_remote_http, "metrics are served without TLS or certificate"),
        "cipher-suites": (
            lambda suites: any(re.search("RC4|3DES", suite) for suite in suites),
            "RC4 and 3DES are broken",
        ),
        "log-outputs": (
            lambda outputs: bool(outputs) and TO_JOURNAL.isdisjoint(outputs),
            "without stderr, the status cannot tell from the journal why a member fails",
        ),
        "socket-options": (
            lambda sockets: bool(sockets.get("reuse-port")),
            "with reuse-port, a second etcd can open the same ports unnoticed",
        ),
    }
)
"""For each option, a test for a risky value, and the risk.

The keys are feature gates, or option keys without `experimental-`.
"""


def warnings(configured: Mapping[str, Any], path_of: Callable[[str], str]) -> Iterator[str]:
    """Yield a warning for each risky option.

    `configured` has the values of `options.read`. `path_of` returns the user's name for a key.
    """
    for key, value in options.with_single_gates(configured).items():
        is_risky, risk = _RISKS.get(minors.plain_key(key), (None, ""))
        if is_risky and is_risky(value):
            yield Text(
                "{option} is unsafe: {risk}. Delete it, unless that is intended",
                option=parameter(path_of(key)),
                risk=risk,
            )
