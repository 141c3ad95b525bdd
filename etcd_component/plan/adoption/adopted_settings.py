"""Checks for a cluster that has no authentication, or lacks the key of its CA."""

from collections.abc import Iterator
from datetime import UTC, datetime, timedelta

from etcd_component.advice.codes import Coded
from etcd_component.advice.message import Message
from etcd_component.advice.remedy import Action, Edit, EditKind, Remedy, by_hand
from etcd_component.advice.text import Text
from etcd_component.model import Cluster
from etcd_component.plan.types import ClusterPlan
from etcd_component.shared.pki import certificates
from etcd_component.text.words import join_words


def refuse_unsupported_edits(plan: ClusterPlan) -> Iterator[Message]:
    """Refuse edits that turn authentication off, or need a certificate that cannot be issued."""
    # Skip these checks before an adoption has begun, because its inspection of the members compares
    # them with the inventory.
    if not plan.cluster.settings.adopt or plan.previous.adoption.has_begun:
        yield from _refuse_auth_off(plan)
        yield from _refuse_missing_ca_key(plan)


def _refuse_auth_off(plan: ClusterPlan) -> Iterator[Message]:
    if not (plan.cluster.settings.requires_login or plan.previous.adoption.is_auth_off):
        yield Message.refusal(
            plan.place,
            Coded(
                "auth-turned-off",
                "{etcd_auth} is false, but authentication can only stay off after an adoption,"
                " until it is turned on",
            ),
            Remedy(
                "delete {auth}, and declare the users of your clients in {clients} or {etcd_users}",
                auth=Edit("etcd_auth", EditKind.DELETE),
                clients=Edit("etcd_clients", EditKind.SET),
            ),
        )


def _refuse_missing_ca_key(plan: ClusterPlan) -> Iterator[Message]:
    cluster = plan.cluster
    if not cluster.settings.keeps_certificates:
        return
    record = plan.previous.adoption.found
    if record is None or plan.previous.has_issued_certificates:
        yield Message.refusal(
            plan.place,
            Coded(
                "ca-key-missing",
                "{etcd_ca_key} is required while the CA of {etcd_ca_cert} signs, because the"
                " members have no certificates from before an adoption",
            ),
            by_hand(Action.OTHER, Text("set it as a secret, or restore {etcd_ca_signing}")),
        )
    elif new := [each.name for each in cluster.present if each.name not in record.members]:
        yield Message.refusal(
            plan.place,
            Coded(
                "join-without-ca-key",
                "no certificate can be issued for {new} without {etcd_ca_key}",
                new=join_words(new),
            ),
            by_hand(
                Action.OTHER,
                Text("set it as a secret, or {rotate}", rotate=_rotation_advice(cluster)),
            ),
        )


def warn_if_auth_is_off(plan: ClusterPlan) -> Iterator[Message]:
    """Warn in every preview and update until authentication is on."""
    if not plan.cluster.settings.requires_login:
        text = Coded(
            "auth-still-off",
            "authentication is off, so any client with a certificate has full access",
        )
        remedy = Remedy(
            "declare the clients in {clients}, {logins}, then set {auth}",
            clients=Edit("etcd_clients", EditKind.SET),
            logins=by_hand(Action.OTHER, "give them their logins"),
            auth=Edit("etcd_auth", True),
        )
        yield Message.warning(plan.place, text, remedy)


def warn_of_expiring_certificates(plan: ClusterPlan) -> Iterator[Message]:
    """Warn of certificates from before the adoption that are due for renewal.

    Without the key of their CA, the update cannot renew them.
    """
    settings = plan.cluster.settings
    kept = plan.previous.pki.kept_certificates if settings.keeps_certificates else {}
    ends = {name: first.end for name, pem in kept.items() if (first := certificates.first(pem))}
    limit = plan.now + timedelta(days=settings.cert_renew_days).total_seconds()
    if due := {name: end for name, end in ends.items() if end <= limit}:
        end = min(due.values())
        expires = "expired" if end < plan.now else "expires"
        text = Coded(
            "kept-certificates-expiring",
            "the kept certificates of {names} are not renewed, and the first {expires} on"
            " {end:%Y-%m-%d}",
            names=join_words(due),
            expires=expires,
            end=datetime.fromtimestamp(end, UTC),
        )
        remedy = Remedy(
            "set {key}, or {rotate}",
            key=Edit("etcd_ca_key", EditKind.SET),
            rotate=_rotation_advice(plan.cluster),
        )
        yield Message.warning(plan.place, text, remedy)


def _rotation_advice(cluster: Cluster) -> str:
    issuer = cluster.settings.issuer
    return Text(
        "let all clients trust CA {issuer} (the output ca_cert) and set {etcd_ca_signing:{issuer}}",
        issuer=issuer,
    )
