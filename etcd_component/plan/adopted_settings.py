"""Refusals and warnings for a cluster without authentication, or without the key of its CA."""

from collections.abc import Iterator
from datetime import UTC, datetime, timedelta

from etcd_component.advice.remedy import Action, Change, Edit, Remedy, by_hand
from etcd_component.advice.text import Text
from etcd_component.model import Cluster
from etcd_component.model.words import join_words
from etcd_component.shared.machine.finding import Finding
from etcd_component.shared.pki import certificates
from etcd_component.state.records.cluster import ClusterRecord


def problems(previous: ClusterRecord, cluster: Cluster) -> Iterator[Finding]:
    """The edits that would turn authentication off, or need a certificate that cannot be issued."""
    # When an adoption begins, its inspection compares the inventory with the members.
    if not cluster.settings.adopt or previous.adoption.has_begun:
        yield from _auth(previous, cluster)
        yield from _certificates(previous, cluster)


def _auth(previous: ClusterRecord, cluster: Cluster) -> Iterator[Finding]:
    if not (cluster.settings.requires_login or previous.adoption.is_auth_off):
        yield Finding(
            Text(
                "{etcd_auth} is false, but authentication can only stay off after an adoption,"
                " until it is turned on"
            ),
            Remedy(
                "delete {auth}, and declare the users of your clients in {clients} or {etcd_users}",
                auth=Edit("etcd_auth", Change.DELETE),
                clients=Edit("etcd_clients", Change.SET),
            ),
        )


def _certificates(previous: ClusterRecord, cluster: Cluster) -> Iterator[Finding]:
    if not cluster.settings.keeps_certificates:
        return
    record = previous.adoption.found
    if record is None or previous.has_issued_certificates:
        yield Finding(
            Text(
                "{etcd_ca_key} is required while the CA of {etcd_ca_cert} signs, because the"
                " members have no certificates from before an adoption"
            ),
            by_hand(Action.OTHER, Text("set it as a secret, or restore {etcd_ca_signing}")),
        )
    elif new := [each.name for each in cluster.present if each.name not in record.members]:
        yield Finding(
            Text(
                "no certificate can be issued for {new} without {etcd_ca_key}", new=join_words(new)
            ),
            by_hand(Action.OTHER, Text("set it as a secret, or {rotate}", rotate=_rotate(cluster))),
        )


def warnings(previous: ClusterRecord, cluster: Cluster, now: datetime) -> Iterator[str]:
    """What every preview and update repeats; `now` must have a time zone."""
    settings = cluster.settings
    if not settings.requires_login:
        yield (
            Text(
                "cluster {name}: authentication is off, so any client with a certificate has full"
                " access. Declare the clients in {etcd_clients}, give them their logins, then set"
                " {etcd_auth:true}",
                name=cluster.name,
            )
        )
    kept = previous.pki.kept_certificates if settings.keeps_certificates else {}
    ends = {name: first.end for name, pem in kept.items() if (first := certificates.first(pem))}
    limit = now + timedelta(days=settings.cert_renew_days)
    if due := {name: end for name, end in ends.items() if end <= limit.timestamp()}:
        end = datetime.fromtimestamp(min(due.values()), UTC)
        yield (
            Text(
                "cluster {name}: the kept certificates of {due} are not renewed, and the first"
                " {expires} on {end:%Y-%m-%d}. Fix: set {etcd_ca_key}, or {rotate}",
                name=cluster.name,
                due=join_words(due),
                expires="expired" if end < now else "expires",
                end=end,
                rotate=_rotate(cluster),
            )
        )


def _rotate(cluster: Cluster) -> str:
    issuer = cluster.settings.issuer
    return Text(
        "let all clients trust CA {issuer} (the output ca_cert) and set {etcd_ca_signing:{issuer}}",
        issuer=issuer,
    )
