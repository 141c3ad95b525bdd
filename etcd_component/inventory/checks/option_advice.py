"""Warnings about `etcd_options` that etcd accepts, but that risk data, access or availability."""

import re
from collections.abc import Callable, Iterator, Mapping
from types import MappingProxyType
from typing import Any, Final

from etcd_component.advice.text import Text, parameter
from etcd_component.inventory.building import options
from etcd_component.inventory.values.quantities import SECOND
from etcd_component.shared.values.sizes import MIB

_BCRYPT_COST: Final = 10
_UNDETECTED: Final = "a member with corrupt data is not detected, and answers with wrong values"
_V2: Final = "the v2 API ignores users and roles, so every client certificate can fill its store"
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
            lambda size: not MIB // 16 <= size <= 10 * MIB,
            "smaller than 64KiB it refuses ordinary writes, larger than 10MiB it delays heartbeats",
        ),
        "v2-deprecation": (lambda stage: "drop-data" in stage, "etcd deletes all v2 data"),
        "enable-v2": (bool, f"{_V2}; it also turns off /readyz, without which updates fail"),
        "enable-v2v3": (bool, _V2),
        "enable-pprof": (bool, "every client certificate can read profiles, without a login"),
        "peer-skip-client-san-verification": (bool, "a member's key works from any address"),
        "bcrypt-cost": (
            lambda cost: 0 < cost < _BCRYPT_COST,
            f"below {_BCRYPT_COST}, passwords are easier to guess from a backup",
        ),
        "listen-metrics-urls": (_is_remote_http, "metrics are served without TLS or certificate"),
        "cipher-suites": (
            lambda suites: any(re.search("RC4|3DES", suite) for suite in suites),
            "RC4 and 3DES are broken",
        ),
        "log-outputs": (
            lambda outputs: not {*outputs} <= {"default", "stderr", "stdout", "systemd/journal"},
            Text(
                "etcd does not start with a log file outside {etcd_data}, the only place it may"
                " write to"
            ),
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

_UNUSED: Final = {
    "host-whitelist": "etcd checks it only for clients without TLS, and there are none. Delete it",
    "self-signed-cert-validity": Text("etcd issues no certificates itself. Use {etcd_cert_days}"),
}
"""The options of features that are off in every cluster, each with the text of its warning."""

_LISTENER: Final = re.compile(r"https?://[^/]*:[0-9]+|unixs?:.+")
_HOST_NAME: Final = re.compile(r"https?://(?!localhost:)[^:\[]*[A-Za-z]")
_SHORT: Final = re.compile(r"backend-batch|compaction-sleep|warning-|watch-progress")
"""Matches the options whose durations are usually milliseconds, not seconds to hours."""


def warnings(
    configured: Mapping[str, Any], minor: str, path_of: Callable[[str], str]
) -> Iterator[str]:
    """Yield a warning for each risky option.

    `configured` has the values of `options.read`. `path_of` returns the user's name for a key.
    """
    gates = options.gate_states(configured.get(options.GATES, ""))
    for key, value in {**configured, **gates}.items():
        is_risky, risk = _RISKS.get(key.removeprefix("experimental-"), (None, ""))
        if is_risky and is_risky(value):
            yield Text(
                "{option} is unsafe: {risk}. Delete it, unless that is intended",
                option=parameter(path_of(key)),
                risk=risk,
            )
        if key not in gates and options.kind_of(minor, key) == "duration":
            least = SECOND // 1000 if _SHORT.search(key) else SECOND
            if 0 < value < least:
                yield Text(
                    "{option} is only {value} nanoseconds, which is the unit of a"
                    ' number without one. Write a unit, such as "{value}s" or "{value}ms"',
                    option=parameter(path_of(key)),
                    value=value,
                )
    for cause in _start_failures(configured):
        yield Text("etcd does not start with these {etcd_options}: {cause}", cause=cause)
    yield from _disabled_feature_warnings(configured, path_of)
    for key in configured.get("socket-options", ()):
        if key.lower() not in options.SOCKET_OPTIONS:
            known = " and ".join(options.SOCKET_OPTIONS)
            option = parameter(f"{path_of('socket-options')}.{key}")
            yield Text("{option} is ignored: etcd knows only {known}", option=option, known=known)


def _disabled_feature_warnings(
    configured: Mapping[str, Any], path_of: Callable[[str], str]
) -> Iterator[str]:
    """Yield a warning for each option whose feature is off."""
    for key in configured.keys() & _UNUSED.keys():
        option = parameter(path_of(key))
        yield Text("{option} has no effect: {reason}", option=option, reason=_UNUSED[key])
    by_name = {key.removeprefix("experimental-"): key for key in configured}
    for feature in ("distributed-tracing", "log-rotation"):
        if not configured.get(by_name.get(f"enable-{feature}", "")):
            for key in (key for name, key in by_name.items() if name.startswith(feature)):
                yield Text(
                    "{option} has no effect: set enable-{feature} too, or delete it",
                    option=parameter(path_of(key)),
                    feature=feature,
                )


def cipher_suite_warnings(configured: Mapping[str, Any]) -> Iterator[str]:
    """Yield a warning if no cipher suite works with a member's ECDSA key.

    This only warns. `plan.pki.cipher_suites` refuses some of these configurations before an update.
    """
    suites = configured.get("cipher-suites", ())
    if suites and "_ECDSA_" not in str(suites) and not [*_start_failures(configured)]:
        yield Text(
            "cipher-suites has none with ECDSA, but the members' certificates have ECDSA keys, so"
            " clients with TLS 1.2 are refused. Fix: add TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256 to"
            " cipher-suites in {etcd_options}"
        )


def _start_failures(configured: Mapping[str, Any]) -> Iterator[str]:
    suites = configured.get("cipher-suites", ())
    if configured.get("tls-min-version") == "TLS1.3":
        if configured.get("tls-max-version") == "TLS1.2":
            yield "tls-min-version is above tls-max-version. Delete one of them"
        if suites:
            yield "TLS1.3 has no choice of cipher-suites. Delete them, or tls-min-version"
    if not all(re.fullmatch(r"TLS_[A-Z0-9_]+", suite) for suite in suites):
        yield (
            "cipher-suites needs one of Go's names in each item, such as"
            " TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256"
        )
    urls = configured.get("listen-metrics-urls", "")
    if urls and not all(_LISTENER.fullmatch(url.strip()) for url in urls.split(",")):
        yield "listen-metrics-urls needs scheme and port, and no path: http://127.0.0.1:2381"
    elif any(map(_HOST_NAME.match, map(str.strip, urls.split(",")))):
        yield "listen-metrics-urls needs an IP address, not a name: http://127.0.0.1:2381"
