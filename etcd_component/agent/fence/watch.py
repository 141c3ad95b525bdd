"""Command `fence`: keep checking whether the cluster was restored without this member.

A check at the start is not enough, because a running member can miss a restore behind a network
partition. The command is one long-running process with open connections. A timer would start Python
and repeat the TLS handshakes for every check.
"""

from __future__ import annotations

import contextlib
import time
from typing import TYPE_CHECKING

from etcd_component.agent.etcd.client import EtcdClient
from etcd_component.agent.fence import check, record
from etcd_component.agent.runtime.instance import Instance
from etcd_component.etcd_api.errors import ApiError, ConnectionRefused
from etcd_component.shared.io import files
from etcd_component.shared.io.output import Refusal

if TYPE_CHECKING:
    from etcd_component.agent.runtime.frame import Run

_PAUSE = 2
"""Seconds between two checks.

The pause is short enough to keep the connections open: etcd closes a connection to its peer port
after 5 idle seconds.
"""


def run(run: Run) -> None:
    """Check the member forever, and reconnect whenever its certificates change."""
    paths = run.paths
    while True:
        certificates = files.link_target(paths.pki)
        poll = check.Poll(EtcdClient(paths.pki))
        while files.link_target(paths.pki) == certificates:
            instance = Instance.find(paths)
            if instance and instance.holds_member:
                check_once(instance, poll)
            time.sleep(_PAUSE)


def check_once(instance: Instance, poll: check.Poll) -> None:
    """Record the members, and stop this one if its cluster was replaced."""
    # Ignore errors while recording the members: the check below must run even if etcd is slow or
    # the disk is full.
    with contextlib.suppress(ApiError, Refusal):
        try:
            own = poll.client.membership(instance.peer_url)
        except ConnectionRefused:
            return
        record.note_members(instance.paths, own.cluster_id, own.members)
    check.enforce(instance, poll)
