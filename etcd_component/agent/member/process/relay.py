"""Command `relay`: run etcd behind a proxy that forwards to its peers' new addresses.

etcd dials the peer URLs in its data, and only a quorum can change them. So after the members have
moved, they may be unable to reach each other. etcd honours HTTPS_PROXY for peers (`NewTransport` in
`client/pkg/transport`), so a proxy on loopback can connect it to the new addresses. TLS stays
between the members, and Raft sees nothing but a restart.
"""

from __future__ import annotations

import contextlib
import os
import socket
import tempfile
import threading
from typing import TYPE_CHECKING
from urllib.parse import urlsplit

from etcd_component.agent.etcd.client import EtcdClient
from etcd_component.agent.runtime import markers, node_state
from etcd_component.agent.runtime.instance import Instance
from etcd_component.agent.system import drop_ins
from etcd_component.etcd_api.connection import dial
from etcd_component.etcd_api.errors import ApiError
from etcd_component.shared.io import files
from etcd_component.shared.io.output import Refusal
from etcd_component.shared.machine.paths import PROGRAM, Paths
from etcd_component.shared.members import moving
from etcd_component.shared.members.peer import Peer
from etcd_component.shared.values.parsing import first_group, value_in

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

    from etcd_component.agent.runtime.frame import Run

_DROP_IN = """\
# Written by etcd-node: until the cluster knows the new addresses of its members.
[Service]
ExecStart=
ExecStart={program} relay {cluster}
"""
_PIECE = 64 * 1024
_SECONDS = 1.0


def drop_in(paths: Paths) -> Path:
    """Return the drop-in's path. It survives a reboot, and sorts after that of `unit_pin`."""
    return drop_ins.path(paths.unit_file.parent, paths.unit, "zzz-etcd-node-relay")


def install(paths: Paths, moved: str) -> None:
    """Use the relay from the next start on. Does not reload systemd.

    `moved` lists the moved peers as `name=peer-url`.
    """
    markers.note_moved_peers(paths, moved)
    drop_ins.write(drop_in(paths), _DROP_IN.format(program=PROGRAM, cluster=paths.cluster))


def remove(paths: Paths) -> None:
    """Undo `install`. Does not reload systemd."""
    drop_ins.remove(drop_in(paths))
    markers.forget_moved_peers(paths)


def run(run: Run) -> None:
    """Fork the proxy, and replace this process with etcd. Called by the unit.

    systemd ends the proxy together with etcd.
    """
    paths = Paths("".join(run.argv))
    listener = socket.create_server(("127.0.0.1", 0))
    if not os.fork():
        serve(listener, lambda authority: _destination(paths, authority))
    text = files.read_text(paths.configuration)
    descriptor = open_anonymous_file(adapt_configuration(text, paths.cluster))
    # The gRPC gateway dials the member's own client port, which must bypass the proxy.
    own = (urlsplit(url).netloc for url in value_in(text, "listen-client-urls").split(","))
    proxy = {
        "HTTPS_PROXY": f"http://127.0.0.1:{listener.getsockname()[1]}",
        "NO_PROXY": ",".join(own),
    }
    program = str(paths.current / "bin" / "etcd")
    argv = [program, f"--config-file=/proc/self/fd/{descriptor}"]
    os.execve(program, argv, {**os.environ, **proxy})  # noqa: S606


def open_anonymous_file(text: str) -> int:
    """Return an inheritable descriptor of an anonymous file with this text."""
    if hasattr(os, "memfd_create"):
        descriptor = os.memfd_create("etcd.yaml")
    else:
        # A Python that was built for old systems, such as conda's, lacks `memfd_create`. Use an
        # unnamed temporary file instead.
        with tempfile.TemporaryFile() as file:
            descriptor = os.dup(file.fileno())
    os.write(descriptor, text.encode())
    os.set_inheritable(descriptor, True)
    return descriptor


def adapt_configuration(text: str, cluster: str) -> str:
    """Return the configuration with which etcd expects the cluster's name in peer certificates.

    etcd would otherwise expect the address that it dials, but the certificates of moved members
    lack their former addresses. The check still admits only members, because no other certificate
    has the cluster's name.
    """
    return text.replace("\nPeerTLSInfo:\n", f"\nPeerTLSInfo:\n  ServerName: '{cluster}'\n")


def _destination(paths: Paths, authority: str) -> str:
    # Prefer the live member list, because an address may pass from one member to another. Fall back
    # to the saved lists: etcd does not serve its list during its first check for corruption.
    members = EtcdClient(paths.pki).members_or_none(Instance.load(paths).new_peer_url, _SECONDS)
    listed = [Peer(member.name, url) for member in members or () for url in member.peer_urls]
    state = node_state.read(paths)
    seen = [Peer(member.name, member.peer_url) for member in state.members_seen]
    return moving.destination(authority, listed or seen or state.known_peers, state.moved_peers)


def serve(listener: socket.socket, destination: Callable[[str], str]) -> None:
    """Answer CONNECT requests forever. `destination` maps `host:port` to a URL, or to ""."""
    while True:
        connection, _ = listener.accept()
        threading.Thread(target=tunnel, args=(connection, destination), daemon=True).start()


def tunnel(near: socket.socket, destination: Callable[[str], str]) -> None:
    """Serve one connection until either side closes it."""
    with near, contextlib.suppress(OSError, ApiError, Refusal):
        url = urlsplit(destination(_read_connect_target(near)))
        if not (url.hostname and url.port):
            near.sendall(b"HTTP/1.1 403 Not a member\r\n\r\n")
            return
        with dial(url.hostname, url.port) as far:
            far.settimeout(None)
            near.sendall(b"HTTP/1.1 200 OK\r\n\r\n")
            back = threading.Thread(target=_copy, args=(far, near), daemon=True)
            back.start()
            _copy(near, far)
            back.join()


def _read_connect_target(connection: socket.socket) -> str:
    """Read a CONNECT request and return its `host:port`; empty for any other request."""
    head = b""
    while b"\r\n\r\n" not in head and len(head) < _PIECE and (piece := connection.recv(_PIECE)):
        head += piece
    return first_group(r"\ACONNECT (\S+) ", head.decode(errors="replace"))


def _copy(source: socket.socket, target: socket.socket) -> None:
    with contextlib.suppress(OSError):
        while piece := source.recv(_PIECE):
            target.sendall(piece)
    # Shut the socket down in both directions, so that the thread that copies the other way ends
    # too.
    with contextlib.suppress(OSError):
        target.shutdown(socket.SHUT_RDWR)
