"""Whether a member accepts the certificates of clients as logins."""

from __future__ import annotations

import re


def are_allowed(etcd_config: str) -> bool:
    """Return whether a configuration accepts a client certificate's common name as a login."""
    setting = r"^client-transport-security:\n(?: .*\n)*? +client-cert-auth: true$"
    return re.search(setting, etcd_config, re.MULTILINE) is not None
