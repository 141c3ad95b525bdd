"""Command `disconnect`: close the connections of all clients, after some have lost their access.

etcd checks a certificate only when a client connects, and a permission only when a watch begins. It
does not show whose a connection is, so all are closed. Clients that still have access reconnect,
and keep their tokens and leases.
"""

from __future__ import annotations

from dataclasses import asdict
from typing import TYPE_CHECKING
from urllib.parse import urlsplit

from etcd_component.agent.etcd.session import Session
from etcd_component.agent.runtime import node_state
from etcd_component.agent.runtime.instance import Instance
from etcd_component.agent.system import host, locking, sockets, systemd
from etcd_component.shared.io.output import print_json
from etcd_component.shared.machine.paths import RUN
from etcd_component.shared.protocol.clients import Disconnected

if TYPE_CHECKING:
    from etcd_component.agent.runtime.frame import Run
    from etcd_component.agent.runtime.options import DisconnectOptions


def run(run: Run[DisconnectOptions]) -> None:
    """Close the connections, and print the result as JSON (`Disconnected`). Raises Refusal."""
    instance, unit = Instance.load(run.paths), systemd.show_or_refuse(run.paths.unit)
    started = int(node_state.read(run.paths).started_at)
    # An etcd that is not ready serves no client, and catches up with the others before it does.
    if not unit.is_active or run.options.started not in {0, started}:
        print_json(asdict(Disconnected(started)))
        return
    _await_removal(Session.from_run(run), instance)
    port = urlsplit(instance.client_url).port
    assert port
    try:
        _close_all(unit.main_pid, port)
    except OSError as error:
        print_json(asdict(Disconnected(started, error.strerror or str(error))))
    else:
        print_json(asdict(Disconnected(started)))


def _await_removal(session: Session, instance: Instance) -> None:
    """Wait until this member has applied all changes of users and roles. Raises Refusal.

    A client could otherwise reconnect, and begin a new watch with its former permissions. A member
    answers a login only once it has applied all earlier writes. A learner serves no watch.
    """
    own = instance.find_own_entry(session.client.members_or_none(instance.peer_url) or ())
    if own and own.is_learner:
        return
    session.choose([instance.client_url])


def _close_all(pid: int, port: int) -> None:
    """Close the connections that the process has accepted on this port. Raises OSError.

    Those of etcd's own HTTP gateway stay: a request through it ends with the client's connection.
    So do those of this node's backups and defragmentations, which hold a lock of the agent.
    """
    of_etcd = sockets.descriptors_of(pid)
    accepted = [each for each in sockets.list_established(local_port=port) if each.inode in of_etcd]
    callers = sockets.list_established(remote_port=port)
    own = {*of_etcd}
    if any(each.uid == 0 for each in callers):
        own.update(*map(sockets.descriptors_of, locking.list_users(host.PROC, RUN)))
    spared = {each.local for each in callers if each.inode in own}
    for each in accepted:
        if each.remote in spared:
            continue
        try:
            sockets.reset(each)
        except OSError:
            sockets.shut_down(pid, of_etcd[each.inode], each)
