"""What happens between an edit and its last update: failed attempts, options of Pulumi, advice.

An incident takes the site, the inventories before and after the edit, and its arguments. It returns
the inventory for the last update, or raises Violation. Its docstring is its text in a walk's story.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping

from dev.walk.incidents import drift, options, restores, space
from dev.walk.model import Cluster

KINDS: Mapping[str, Callable[..., Cluster]] = {
    "drift": drift.follow_status,
    "lost writes": drift.lose_writes,
    "replace": options.replace_resource,
    "update one": options.update_one,
    "destroy one": options.destroy_one,
    "failed replacement": options.fail_replacement,
    "wrong source": restores.try_wrong_source,
    "return": restores.bring_back,
    "defragment": space.defragment,
    "no space": space.fill_up,
}
