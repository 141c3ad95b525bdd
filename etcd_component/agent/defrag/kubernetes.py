"""Whether Kubernetes uses a cluster without a client of its kind, as it does an adopted one."""

from __future__ import annotations

import base64
from typing import TYPE_CHECKING

from etcd_component.etcd_api.errors import ApiError

if TYPE_CHECKING:
    from etcd_component.agent.etcd.session import Session

_KEYS = (b"/registry/namespaces/kube-system", b"compact_rev_key")
"""An API server writes the first at its start, and the second, whatever its prefix, to compact."""


def has_its_keys(session: Session, url: str) -> bool:
    """False if the member does not say, because this question must not hold up a recovery."""
    keys = (base64.b64encode(key).decode() for key in _KEYS)
    requests = ({"key": key, "count_only": True, "serializable": True} for key in keys)
    try:
        return any(int(session.call("kv/range", each, url).get("count", 0)) for each in requests)
    except ApiError:
        return False
