"""Detecting Kubernetes by its keys, for a cluster whose configuration does not mention it."""

from __future__ import annotations

import base64
from typing import TYPE_CHECKING

from etcd_component.etcd_api.errors import ApiError

if TYPE_CHECKING:
    from etcd_component.agent.etcd.session import Session

_KEYS = (b"/registry/namespaces/kube-system", b"compact_rev_key")
"""Keys of an API server. It writes the first at its start, and the second to compact.

The second key does not depend on the server's prefix.
"""


def uses_cluster(session: Session, url: str) -> bool:
    """Return whether the member holds keys of Kubernetes.

    An error counts as False, because this check must not hold up a recovery.
    """
    keys = (base64.b64encode(key).decode() for key in _KEYS)
    requests = ({"key": key, "count_only": True, "serializable": True} for key in keys)
    try:
        return any(int(session.call("kv/range", each, url).get("count", 0)) for each in requests)
    except ApiError:
        return False
