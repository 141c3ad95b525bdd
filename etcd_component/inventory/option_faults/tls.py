"""Faults of the TLS versions and cipher suites.

No trial would show a list that the certificates cannot serve: the agent and the peers use TLS 1.3,
which ignores the list.
"""

import re
from collections.abc import Iterator, Sequence
from typing import Final

from etcd_component.advice.codes import Coded
from etcd_component.inventory.option_faults.fault import Config, OptionFault
from etcd_component.inventory.values import format_value
from etcd_component.text.suggestions import hint

_MIN, _MAX, _KEY = "tls-min-version", "tls-max-version", "cipher-suites"
_ECDSA, _RSA = (f"TLS_ECDHE_{key}_WITH_AES_128_GCM_SHA256" for key in ("ECDSA", "RSA"))
_ADD_ECDSA: Final = f"add {_ECDSA} to it"
_OF_TLS_1_3: Final = frozenset(
    {"TLS_AES_128_GCM_SHA256", "TLS_AES_256_GCM_SHA384", "TLS_CHACHA20_POLY1305_SHA256"}
)
_CIPHERS: Final = (
    *("AES_128_GCM_SHA256", "AES_256_GCM_SHA384"),
    *("AES_128_CBC_SHA", "AES_128_CBC_SHA256", "AES_256_CBC_SHA", "RC4_128_SHA"),
)
SUITES: Final = (
    *(
        f"TLS_ECDHE_{key}_WITH_{cipher}"
        for key in ("ECDSA", "RSA")
        for cipher in (*_CIPHERS, "CHACHA20_POLY1305_SHA256", "CHACHA20_POLY1305")
    ),
    *(f"TLS_RSA_WITH_{cipher}" for cipher in (*_CIPHERS, "3DES_EDE_CBC_SHA")),
    "TLS_ECDHE_RSA_WITH_3DES_EDE_CBC_SHA",
    *sorted(_OF_TLS_1_3),
)
"""The names that `tlsutil.GetCipherSuite` accepts: those of Go's `crypto/tls`, and two aliases."""


def find(config: Config, *, has_ecdsa_keys: bool) -> Iterator[OptionFault]:
    """Yield the faults. `has_ecdsa_keys` is false if the members may have other keys."""
    suites = config.get(_KEY) or ()
    if config.get(_MIN) == "TLS1.3" and config.get(_MAX) == "TLS1.2":
        problem = Coded(
            "tls-versions-reversed", "etcd would exit, because it is above tls-max-version"
        )
        yield OptionFault(_MIN, problem, "delete one of them")
    elif config.get(_MIN) == "TLS1.3" and suites:
        problem = Coded(
            "cipher-suites-without-tls-1-2",
            "etcd would exit, because the list is for TLS 1.2, which tls-min-version turns off",
        )
        yield OptionFault(_KEY, problem, "delete one of them")
    elif suites and (fault := _find_unusable_list(suites, has_ecdsa_keys=has_ecdsa_keys)):
        yield fault
    elif config.get(_MAX) != "TLS1.2" and frozenset() < _OF_TLS_1_3 & {*suites} < _OF_TLS_1_3:
        problem = Coded(
            "cipher-suites-of-tls-1-3",
            "etcd cannot limit the suites of TLS 1.3, and would also accept {others}",
            others=" and ".join(sorted(_OF_TLS_1_3 - {*suites})),
        )
        fix = f"delete {' and '.join(sorted(_OF_TLS_1_3 & {*suites}))} from it"
        yield OptionFault(_KEY, problem, fix, is_ignored=True)


def _find_unusable_list(suites: Sequence[str], *, has_ecdsa_keys: bool) -> OptionFault | None:
    if unknown := [suite for suite in suites if suite not in SUITES]:
        problem = Coded(
            "cipher-suite-unknown",
            "etcd would exit, because it has no suite {name}",
            name=format_value(unknown[0]),
        )
        fix = f"delete that entry, or write Go's name for it, such as {_ECDSA}"
        return OptionFault(_KEY, problem, hint(unknown[0], SUITES, fix))
    if has_ecdsa_keys and "_RSA_" in str(suites) and "_ECDSA_" not in str(suites):
        problem = Coded(
            "cipher-suites-only-rsa",
            "it allows only RSA, but the members get certificates with ECDSA keys, so clients with"
            " TLS 1.2 are refused",
        )
        return OptionFault(_KEY, problem, _ADD_ECDSA, may_run=True, depends_on=(_MAX,))
    if {_ECDSA, _RSA}.isdisjoint(suites):
        problem = Coded(
            "cipher-suites-without-http2",
            "etcd would exit, because HTTP/2 needs an ECDHE suite with AES_128_GCM_SHA256",
        )
        return OptionFault(
            _KEY, problem, _ADD_ECDSA if has_ecdsa_keys else f"add {_ECDSA} and {_RSA}"
        )
    ecdsa = [suite for suite in suites if "_ECDSA_" in suite]
    if ecdsa and not any(re.search("_GCM_|_CHACHA20_", suite) for suite in ecdsa):
        problem = Coded(
            "cipher-suites-only-cbc",
            "HTTP/2 forbids all its suites for ECDSA keys, so clients with TLS 1.2 are refused",
        )
        return OptionFault(_KEY, problem, _ADD_ECDSA, may_run=True, depends_on=(_MAX,))
    return None
