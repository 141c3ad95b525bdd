"""Whether a member takes the certificates of clients for logins."""

from __future__ import annotations

import re


def are_allowed(etcd_config: str) -> bool:
    """Whether a configuration takes the common name of a client's certificate for a login."""
    setting = r"^client-transport-security:\n(?: .*\n)*? +client-cert-auth: true$"
    return re.search(setting, etcd_config, re.MULTILINE) is not None
