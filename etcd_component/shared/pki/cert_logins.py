"""Whether the files of a member make logins of certificates that are not meant as such."""

from __future__ import annotations

import re

from etcd_component.advice.text import Text
from etcd_component.shared.pki.certificates import are_for_logins

REFUSAL = Text(
    "this member would have {etcd_cert_logins} and trust a CA that was made without it, so every"
    " certificate with a name would log in without a password. No changes were made. If the state"
    " is older than the cluster, import the newest one, or adopt the cluster with a new stack"
    " (docs/lost-state.md). If the node's files were changed by hand, undo this edit and raise"
    " {etcd_repair} first"
)


def are_allowed(etcd_config: str) -> bool:
    """Whether a configuration takes the common name of a client's certificate for a login."""
    setting = r"^client-transport-security:\n(?: .*\n)*? +client-cert-auth: true$"
    return re.search(setting, etcd_config, re.MULTILINE) is not None


def are_unsafe(etcd_config: str, bundle: str) -> bool:
    """Whether a configuration allows these logins while a trusted CA names all its certificates."""
    return bool(bundle) and are_allowed(etcd_config) and not are_for_logins(bundle)
