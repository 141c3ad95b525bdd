"""Restarting a member that was started with a CA which has expired.

etcd reads its CAs only when it starts, so such a member is "locked out": it accepts no new
connection from a client, a restarted peer or a health check. It is therefore restarted at once,
without a health check. A CA that is not valid yet has the same effect, so it is treated as expired.
"""

from __future__ import annotations

import time
from typing import TYPE_CHECKING

from etcd_component.agent.fence import record
from etcd_component.agent.member.checks import next_start
from etcd_component.agent.member.process import shutdown
from etcd_component.agent.member.process.start import restart_if_down
from etcd_component.agent.system import systemd
from etcd_component.etcd_api.errors import ApiError, CertificateRefused
from etcd_component.shared.io import files
from etcd_component.shared.io.output import doing, say, warn
from etcd_component.shared.members.next_start import describe_obstacles
from etcd_component.shared.pki import certificates

if TYPE_CHECKING:
    from pathlib import Path

    from etcd_component.agent.decide.node_state import NodeState
    from etcd_component.agent.etcd.client import EtcdClient
    from etcd_component.agent.runtime.instance import Instance
    from etcd_component.shared.machine.paths import Paths

_NOTE = "former-ca"
"""The name of a file beside a new CA bundle.

It has the expiry time of the former CA, followed by `NodeState.started_with`, which identifies the
start of etcd that loaded that CA.
"""


def has_expired(pki: Path) -> bool:
    """Return whether the CA that signed the certificate in this directory has expired."""
    end = _issuer_expiry(pki)
    return end is not None and end < time.time()


def prevents_connections(pki: Path) -> bool:
    """Return whether the certificate in this directory or its CA has expired."""
    own = files.read_text(pki / "server.crt")
    return has_expired(pki) or certificates.has_expired(own, time.time())


def record_former_expiry(paths: Paths, state: NodeState, new: Path) -> None:
    """Record in the directory `new` when the CA that the running process loaded expires."""
    end = _recorded_expiry(paths, state)
    if end is None and files.read_text(paths.pki / "ca.crt") != files.read_text(new / "ca.crt"):
        end = _issuer_expiry(paths.pki)
    if end is not None and state.has_membership:
        files.atomic_write(new / _NOTE, f"{end}\n{state.started_with}")


def is_locked_out(paths: Paths, state: NodeState) -> bool:
    """Return whether the member was started with a CA that has expired, and has a valid one now."""
    end = _recorded_expiry(paths, state)
    return end is not None and end < time.time() and not has_expired(paths.pki)


def restart_if_locked_out(instance: Instance, state: NodeState) -> bool:
    """Restart a locked-out member without waiting for it. Raises Refusal.

    Return False if the member is not locked out, or its data would keep it from starting.
    """
    paths = instance.paths
    is_member = state.has_joined and instance.holds_member and not state.has_left
    if not (is_member and is_locked_out(paths, state)):
        return False
    if obstacles := next_start.find_data_obstacles(instance):
        # Only warn: a refusal would also block the member's rejoin or a restore, which come later
        # in the update.
        warn(f"{instance.name} is not restarted for its new CA: {describe_obstacles(obstacles)}")
        return False
    if systemd.is_active(paths.unit):
        doing("restarting etcd")
        shutdown.begin("restart", paths.unit, instance.data)
        say(f"{instance.name}: restarted at once, because its former CA is out of date")
    else:
        restart_if_down(instance, state)
    files.remove(paths.pki / _NOTE)
    return True


def rejecting_peers(instance: Instance, client: EtcdClient) -> list[str]:
    """Return the names of the peers that reject this member's certificate."""
    return [peer.name for peer in record.peers(instance) if _rejects(client, peer.url)]


def _rejects(client: EtcdClient, url: str) -> bool:
    try:
        client.versions(url)
    except ApiError as error:
        return isinstance(error, CertificateRefused)
    return False


def _issuer_expiry(pki: Path) -> int | None:
    own, bundle = (files.read_text(pki / name) for name in ("server.crt", "ca.crt"))
    if certificates.has_postdated_issuer(own, bundle, time.time()):
        return 0
    return certificates.issuer_end(own, bundle)


def _recorded_expiry(paths: Paths, state: NodeState) -> int | None:
    """Return the recorded expiry of the former CA.

    Return None if there is no record, or the member has since started with other files.
    """
    end, _, started = files.read_text(paths.pki / _NOTE).partition("\n")
    return int(end) if end.isdecimal() and started == state.started_with else None
