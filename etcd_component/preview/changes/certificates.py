"""The changes to CAs, certificates and token keys."""

from collections.abc import Iterator
from datetime import datetime, timedelta
from typing import NamedTuple

from etcd_component.advice.text import Text
from etcd_component.model import (
    EXTERNAL,
    Authority,
    Cluster,
    Instance,
    resource_names,
)
from etcd_component.model.words import join_words
from etcd_component.plan import access, ca_renewal
from etcd_component.plan.revocations import ended, key_name, lifted, pending
from etcd_component.plan.trust import authority_pem, bundle, changes_signer, token_key
from etcd_component.preview.changes.phrases import sentence
from etcd_component.shared.pki.certificates import is_postdated
from etcd_component.state.records.cluster import ClusterRecord
from etcd_component.state.records.pki import PkiRecord


def changes_bundle(previous: ClusterRecord, cluster: Cluster) -> bool:
    """Whether the members get another CA bundle."""
    before = previous.pki.bundle
    # The file of an external CA may have a new certificate after the first.
    is_changed = before and bundle(previous, cluster) not in {None, before}
    return bool(is_changed or [*authorities(previous, cluster)])


def changed_trust(previous: ClusterRecord, cluster: Cluster) -> list[str]:
    """The changed parts of what members trust: `CA bundle`, `token keys`."""
    return [
        *(["CA bundle"] if changes_bundle(previous, cluster) else []),
        *(["token keys"] if token_keys(previous, cluster) else []),
    ]


class ChangedAuthorities(NamedTuple):
    """The names of CAs. An external one that is replaced by another is both added and removed."""

    renewed: list[str]
    added: list[str]
    removed: list[str]


def changed_authorities(previous: ClusterRecord, cluster: Cluster) -> ChangedAuthorities:
    """The CAs that the update renews with the same key, adds and removes."""
    settings = cluster.settings
    before = _authorities_before(previous.pki)
    now = {settings.label_of(authority): _named(authority) for authority in settings.authorities}
    added = [name for label, name in now.items() if label not in before]
    removed = [name for label, name in before.items() if label not in now]
    renewed = [
        _named(authority)
        for authority in settings.authorities
        if settings.label_of(authority) in before
        and not authority_pem(previous, cluster, authority)
    ]
    if (external := _named(EXTERNAL)) in added and external in removed:
        signers = previous.pki.signers
        if any(ca_renewal.is_renewal(pem, settings.ca_cert or "") for pem in signers):
            added.remove(external)
            removed.remove(external)
            renewed.append(external)
    return ChangedAuthorities(renewed, added, removed)


def authorities(previous: ClusterRecord, cluster: Cluster) -> Iterator[str]:
    """Sentences about renewed, added and removed CAs."""
    renewed, added, removed = changed_authorities(previous, cluster)
    for name in renewed:
        yield name + " is renewed with the same key"
    if (external := _named(EXTERNAL)) in added and external in removed:
        added.remove(external)
        removed.remove(external)
        yield external + " is replaced"
    if added:
        yield sentence(added, "become<s|> trusted by members and clients")
    if removed:
        yield sentence(removed, "<is|are> no longer trusted")


def _named(authority: Authority) -> str:
    return Text("the CA of {etcd_ca_cert}") if authority == EXTERNAL else f"CA {authority}"


def _authorities_before(pki: PkiRecord) -> dict[str, str]:
    """The previously trusted CAs, by label."""
    labels = sorted(pki.signing.union(*pki.trusted))
    external = {label: _named(EXTERNAL) for label in labels if label.startswith(EXTERNAL)}
    return {str(number): _named(number) for number in pki.generated_cas} | external


def certificates(previous: ClusterRecord, cluster: Cluster, now: datetime) -> Iterator[str]:
    """A sentence for each reason why certificates are reissued."""
    reasons = _reasons(previous, cluster, now)
    kept = previous.pki.kept_certificates
    effect = "" if ca_renewal.replaces_expired(previous, cluster) else " (no restart)"
    for reason in dict.fromkeys(filter(None, reasons.values())):
        holders = [holder for holder in reasons if reasons[holder] == reason]
        subject = (
            "all certificates"
            if holders == [*reasons] and not kept
            else f"the certificates of {join_words(holders)}"
        )
        yield Text("{subject} are {reason}{effect}", subject=subject, reason=reason, effect=effect)


def reissued_clients(previous: ClusterRecord, cluster: Cluster, now: datetime) -> list[str]:
    """The declared clients whose certificates are reissued, while the former ones stay valid."""
    reasons = _reasons(previous, cluster, now)
    switching = access.switching_clients(previous, cluster)
    at_once = {*locked_out_clients(previous, cluster), *(each.name for each in switching)}
    clients = (each for each in cluster.settings.clients if each.name not in at_once)
    return [each.name for each in clients if reasons.get(f"client {each.name}")]


def locked_out_clients(previous: ClusterRecord, cluster: Cluster) -> list[str]:
    """The declared clients whose present certificate the update revokes."""
    locked_out = []
    for client in cluster.settings.clients:
        issued = previous.pki.issued(client.name)
        generations = (issued.generations.get(number, ()) for number in client.revoked)
        if issued.current in {*ended(previous, cluster, client.name)}.union(*generations):
            locked_out.append(client.name)
    return locked_out


def _reasons(previous: ClusterRecord, cluster: Cluster, now: datetime) -> dict[str, str]:
    """For each holder of a certificate, why it is reissued; empty if it stays."""
    settings = cluster.settings
    generation = settings.cert_generation
    names = {instance.name: instance.name for instance in cluster.present}
    names["etcd-cluster etcdctl"] = resource_names.admin_certificate(cluster.name)
    names["monitoring"] = resource_names.monitoring_certificate(cluster.name)
    keys = {}
    for client in settings.clients:
        name = resource_names.client(cluster.name, client.name)
        names[f"client {client.name}"] = name
        keys[name] = key_name(previous, cluster, client)
    issued = previous.pki.certificates
    existing = {holder: name for holder, name in names.items() if name in issued}
    renamed = {each.name: _changed_names(previous, each) for each in cluster.present}
    for client in access.switching_clients(previous, cluster):
        renamed[names[f"client {client.name}"]] = [f"for a login by {client.login}"]
    reasons = {}
    for holder, name in existing.items():
        key = keys.get(name) or resource_names.certificate_key(name, 1, generation)
        certificate = issued[name]
        if renamed.get(name):
            reason = f"reissued {join_words(renamed[name])}"
        elif key not in previous.pki.public_keys:
            reason = "reissued with new keys"
        elif changes_signer(previous, cluster, name):
            reason = "reissued by " + _named(settings.issuer)
        elif certificate.hours and certificate.hours // 24 != settings.cert_days:
            reason = f"reissued, valid for {settings.cert_days} days"
        elif is_postdated(certificate.pem, now.timestamp()):
            reason = "reissued, because they are not valid yet by this machine's clock"
        elif _is_due(certificate.end, settings.cert_renew_days, now):
            reason = f"renewed, less than {settings.cert_renew_days} days before they expire"
        else:
            reason = ""
        reasons[holder] = reason
    return reasons


def _changed_names(previous: ClusterRecord, instance: Instance) -> list[str]:
    """The added and the removed names, as `with NAME` and `without NAME`."""
    before = previous.pki.certificate(instance.name).names
    if not before:
        return []
    after = {*instance.dns_names, *instance.ip_addresses}
    return [
        *(f"with {name}" for name in sorted(after - before)),
        *(f"without {name}" for name in sorted(before - after)),
    ]


def _is_due(end: str, days: int, now: datetime) -> bool:
    try:
        return bool(end) and datetime.fromisoformat(end) - timedelta(days=days) <= now
    except (ValueError, TypeError):
        return False


def revocations(previous: ClusterRecord, cluster: Cluster) -> Iterator[str]:
    """Sentences about newly revoked certificates, and about those that are no longer revoked."""
    clients, added = pending(previous, cluster)
    if clients:
        yield f"the former certificates of {join_words(clients)} are revoked for good"
    if added:
        yield f"certificates {join_words(added)} are revoked"
    if removed := lifted(previous, cluster):
        yield f"certificates {join_words(removed)} are no longer revoked"


def token_keys(previous: ClusterRecord, cluster: Cluster) -> bool:
    """Whether the keys that sign tokens are replaced."""
    keys = previous.pki.public_keys
    had_keys = any(resource_names.is_token_key(cluster.name, name) for name in keys)
    return had_keys and token_key(previous, cluster) is None
