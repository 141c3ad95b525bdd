"""A client for requests without a login: members' peer ports, metrics and health."""

from __future__ import annotations

import contextlib
import re
import time
from functools import cached_property, partial
from typing import TYPE_CHECKING
from urllib.parse import urlsplit

from etcd_component.advice.remedy import Edit, EditKind, Remedy
from etcd_component.advice.text import Text
from etcd_component.agent.decide import peer_reports
from etcd_component.agent.etcd import own_address
from etcd_component.agent.system import tcp
from etcd_component.etcd_api import connection
from etcd_component.etcd_api import members as api_members
from etcd_component.etcd_api.errors import (
    ApiError,
    ConnectionLost,
    ConnectionRefused,
    HandshakeFailed,
    UnexpectedAnswer,
    Unreachable,
)
from etcd_component.etcd_api.metrics import metric_in
from etcd_component.shared.diagnosis import links
from etcd_component.shared.io import files
from etcd_component.shared.members import divergence
from etcd_component.shared.values.parsing import value_in

if TYPE_CHECKING:
    import ssl
    from collections.abc import Iterable
    from pathlib import Path

    from etcd_component.etcd_api.connection import Connection
    from etcd_component.etcd_api.members import Member, Versions

SHORT = 3.0
"""Timeout in seconds for members that may be down."""


class EtcdClient:
    """Connections to members, reused during the run."""

    def __init__(self, pki: Path, seconds: float | None = None) -> None:
        """Use ca.crt, server.crt and server.key in `pki`. `seconds` is the default timeout."""
        self._pki = pki
        self._seconds = seconds or connection.ANSWER_SECONDS
        self._configuration = pki.parent / "etcd.yaml"
        self._dial = partial(own_address.dial, self._configuration)
        self._connections: dict[str, Connection] = {}

    def connection(self, url: str) -> Connection:
        """Return the connection to a URL. Raises HandshakeFailed if our certificate is unusable."""
        if url not in self._connections:
            self._connections[url] = connection.Connection(url, self.tls, self._dial)
        return self._connections[url]

    def is_forwarded(self, url: str) -> bool:
        """Return whether the URL has this member's advertised address, and that is not local.

        That is the case behind a NAT gateway or a load balancer.
        """
        configuration = files.read_text(self._configuration)
        # Compare only the host: until its restart, the member may use another port than its
        # configuration names.
        port = urlsplit(value_in(configuration, "initial-advertise-peer-urls")).port
        return bool(own_address.local_substitute(configuration, urlsplit(url).hostname, port))

    def fault(self) -> str:
        """Return why the member's certificate cannot be used, or "" if it can."""
        try:
            _ = self.tls
        except HandshakeFailed as error:
            return str(error)
        return ""

    @cached_property
    def tls(self) -> ssl.SSLContext:
        """The context with the member's certificate. Raises HandshakeFailed."""
        names = ("ca.crt", "server.crt", "server.key")
        try:
            return connection.client_context(*(self._pki / name for name in names))
        except OSError as error:
            # Raise an ApiError, which callers handle, and include the fix. This command may run
            # before the step that would restore the certificate.
            raise HandshakeFailed(
                Text(
                    "the member's certificate in {pki} cannot be used ({strerror}); {fix}",
                    pki=self._pki,
                    strerror=error.strerror or error,
                    fix=Remedy(
                        "raise {repair} on its {host} to restore it",
                        repair=Edit("etcd_repair", EditKind.RAISE),
                    ),
                )
            ) from None

    def text(self, url: str, path: str, seconds: float | None = None) -> str:
        """Return the response text of a GET. Raises Unreachable."""
        content = self.connection(url).get(path, seconds or self._seconds)
        return content.decode(errors="replace")

    def members(self, peer_url: str, seconds: float | None = None) -> tuple[Member, ...]:
        """Return the member list from a peer port. Raises ApiError."""
        answer = self.connection(peer_url).get_json("/members", seconds or self._seconds)
        return api_members.parse_members(answer)

    def membership(self, peer_url: str, seconds: float = SHORT) -> api_members.Membership:
        """Return the cluster ID and the member list from a peer port. Raises ApiError."""
        peer = self.connection(peer_url)
        answer, cluster_id = peer.get_with_header("/members", "X-Etcd-Cluster-ID", seconds)
        if not re.fullmatch("[0-9a-f]{1,16}", cluster_id):
            raise UnexpectedAnswer("a member list without a cluster ID")
        return api_members.Membership(int(cluster_id, 16), api_members.parse_members(answer))

    def members_or_none(self, peer_url: str, seconds: float = SHORT) -> tuple[Member, ...] | None:
        """Return the member list from a peer port, or None if it does not answer."""
        try:
            return self.members(peer_url, seconds)
        except ApiError:
            return None

    def history(
        self, peer_url: str, revision: int = 0, seconds: float | None = None
    ) -> divergence.DataHistory:
        """Return a member's newest revision and data checksum; empty if it does not answer.

        The checksum is up to `revision` unless that is 0, and takes a while for a large database.
        Source: `hashKVHandler` in `server/etcdserver/corrupt.go`, of 3.5 and newer.
        """
        try:
            peer, body = self.connection(peer_url), {"revision": revision}
            answer = peer.get_json("/members/hashkv", seconds or self._seconds, body)
            newest, checksum = int(answer["header"]["revision"]), int(answer.get("hash", 0))
            return divergence.DataHistory(
                None, newest, int(answer.get("compact_revision", 0)), checksum
            )
        except (ApiError, KeyError, TypeError, ValueError):
            return divergence.DataHistory()

    def versions(self, url: str, seconds: float = SHORT) -> Versions:
        """Return the answer of `/version`, which both ports serve. Raises ApiError."""
        return api_members.parse_versions(self.connection(url).get_json("/version", seconds))

    def versions_or_none(self, url: str) -> Versions | None:
        """Return the versions of a member, or None if it does not answer."""
        try:
            return self.versions(url)
        except ApiError:
            return None

    def is_ready(self, client_url: str, exclude: Iterable[str] = ()) -> bool:
        """Return whether `/readyz` succeeds, which includes a linearizable read."""
        query = "&".join(f"exclude={name}" for name in exclude)
        path = f"/readyz?{query}" if query else "/readyz"
        try:
            return self.text(client_url, path).startswith("ok")
        except ApiError:
            return False

    def takes_part(self, client_url: str) -> bool:
        """Return whether the member is part of a quorum and has applied the leader's entries.

        Two checks of `/readyz` are skipped. `non_learner` would fail for a healthy learner.
        `data_corruption` fails on all members until the corrupt one has been replaced.
        """
        return self.is_ready(client_url, ("non_learner", "data_corruption"))

    def metrics(self, client_url: str, seconds: float | None = None) -> str:
        """Return all metrics as text, or "" if the member does not answer."""
        try:
            return self.text(client_url, "/metrics", seconds)
        except ApiError:
            return ""

    def metric(self, client_url: str, name: str) -> float | None:
        """Return the value of a metric without labels, or None if it is not available."""
        return metric_in(self.metrics(client_url), name)

    def has_leader(self, client_url: str) -> bool:
        """Return whether the member has a leader. Works even if an alarm blocks its reads."""
        return "\netcd_server_has_leader 1\n" in self.metrics(client_url, SHORT)

    def is_leader(self, client_url: str) -> bool:
        """Return whether the member reports that it is the leader."""
        return "\netcd_server_is_leader 1\n" in self.metrics(client_url, 2)

    def probe(self, peer_url: str) -> peer_reports.PeerState:
        """Return a peer's state. A lost connection is retried, since the peer may be starting."""
        for pause in (0.3, 0.3, 0):
            try:
                return _parse_peer_state(self.connection(peer_url).get("/version", SHORT))
            except ConnectionRefused:
                if self.is_forwarded(peer_url) or not _is_rejected(peer_url):
                    return peer_reports.PeerState(peer_reports.NOT_RUNNING)
                return peer_reports.PeerState(peer_reports.UNREACHABLE, links.WORDS[links.REJECTED])
            except Unreachable as error:
                reason = str(error)
                if not isinstance(error, ConnectionLost):
                    break
            time.sleep(pause)
        return peer_reports.PeerState(peer_reports.UNREACHABLE, reason)


def _is_rejected(url: str) -> bool:
    """Return whether a refused connection was due to a firewall, behind which etcd may run.

    The connection is tried again for this. A dropped attempt counts as a firewall too, because
    firewalls limit the rate of their rejections and drop the rest.
    """
    parts = urlsplit(url)
    tries = (
        tcp.handshake(each, parts.port or 0) for each in tcp.addresses_of(parts.hostname or "")
    )
    return any(each.outcome in {links.REJECTED, links.DROPPED} for each in tries)


def advance_log(client: EtcdClient, voter_url: str, seconds: float) -> None:
    """Have a cluster write one entry to its Raft log, if it can.

    `auth/status` changes nothing, but goes through the log, also if it is then refused for the lack
    of a login.
    """
    with contextlib.suppress(ApiError):
        client.connection(voter_url).call("auth/status", {}, "", seconds)


def _parse_peer_state(content: bytes) -> peer_reports.PeerState:
    match = re.search(rb'"etcdcluster":"([^"]*)"', content)
    if match and match[1] == b"not_decided":
        return peer_reports.PeerState(peer_reports.FORMING)
    if match and match[1][:1].isdigit():
        return peer_reports.PeerState(peer_reports.FORMED)
    return peer_reports.PeerState(
        peer_reports.UNREACHABLE, f"it answered: {connection.excerpt(content)}"
    )
