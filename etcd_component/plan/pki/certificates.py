"""The certificates that an update issues, with their keys and the reasons."""

from collections.abc import Collection
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta

from etcd_component.model import Client, Cluster, Instance, resource_names
from etcd_component.plan.pki import revocations, validity
from etcd_component.plan.pki.types import (
    CertificatePlan,
    Certificates,
    Reissue,
    RevocationPlan,
    TrustPlan,
)
from etcd_component.shared.pki.certificates import bodies, is_postdated
from etcd_component.state.records.pki import PkiRecord


def build_plan(
    pki: PkiRecord,
    cluster: Cluster,
    trust: TrustPlan,
    revoked: RevocationPlan,
    switching: Collection[Client],
    now: float,
) -> Certificates:
    """Plan all certificates of a cluster. The clients in `switching` get another kind of login."""
    certificate = _Planner(pki, cluster, trust, revoked, switching, now).plan_certificate
    admin = resource_names.admin_certificate(cluster.name)
    return Certificates(
        members={each.name: certificate(each.name, each.name, each) for each in cluster.instances},
        admin=certificate(admin, admin),
        monitoring=certificate(resource_names.monitoring_certificate(cluster.name), "monitoring"),
        clients={
            each.name: certificate(
                resource_names.client(cluster.name, each.name), each.user.name, each
            )
            for each in cluster.settings.clients
        },
        adopted=tuple(pki.kept_certificates),
    )


@dataclass(frozen=True, slots=True)
class _Planner:
    pki: PkiRecord
    cluster: Cluster
    trust: TrustPlan
    revoked: RevocationPlan
    switching: Collection[Client]
    now: float

    def plan_certificate(
        self, name: str, subject: str, holder: Instance | Client | None = None
    ) -> CertificatePlan:
        """Return whether and why the certificate `name` is issued again, and with which key."""
        settings, before = self.cluster.settings, self.pki.certificate(name)
        client = holder if isinstance(holder, Client) else None
        is_login = client is not None and client.login == "certificate"
        key_name, exists = self._key_name(name, client), name in self.pki.certificates
        added, removed = self._changed_names(holder) if isinstance(holder, Instance) else ((), ())
        changes_signer = _is_other_ca(before.chain, self.trust.pems[settings.issuer])
        days = before.hours // validity.HOURS_PER_DAY
        applies = {
            Reissue.NAMES: bool(added or removed),
            Reissue.LOGIN: client in self.switching,
            Reissue.KEY: key_name not in self.pki.public_keys,
            Reissue.SIGNER: changes_signer,
            Reissue.VALIDITY: before.hours > 0 and days != settings.cert_days,
            Reissue.POSTDATED: is_postdated(before.pem, self.now),
            Reissue.EXPIRY: ends_within(before.end, settings.cert_renew_days, self.now),
        }
        return CertificatePlan(
            name=name,
            holder=holder,
            key_name=key_name,
            subject=subject,
            has_common_name=is_login or settings.issuer not in self.trust.for_logins,
            validity=validity.build_plan(before, settings.cert_days, self.now),
            exists=exists,
            reissue=next((reason for reason in Reissue if exists and applies[reason]), None),
            changes_signer=changes_signer,
            added_names=added,
            removed_names=removed,
            other_generations=self._other_generations(client) if client else (),
        )

    def _key_name(self, name: str, client: Client | None) -> str:
        """Return the name of the private key, which changes whenever a new key is needed.

        A client's key changes with its kind of login, because a key that was harmless without its
        password must not become a login. The key also changes when the client's certificates are
        revoked for good. Otherwise a client whose interrupted removal is undone would keep the
        revoked certificate and key that the state still has.
        """
        generation = self.cluster.settings.cert_generation
        if client is None:
            return resource_names.certificate_key(name, 1, generation)
        ended, user = self.revoked.ended.get(client.name), client.user.name
        label = revocations.label(user, ended) if ended else user
        owner = resource_names.client(self.cluster.name, label)
        return resource_names.certificate_key(owner, client.cert_generation, generation)

    def _changed_names(self, member: Instance) -> tuple[tuple[str, ...], tuple[str, ...]]:
        """Return the DNS names and IP addresses that are added, and those that are removed."""
        before = self.pki.certificate(member.name).names
        if not before:
            return (), ()
        after = {*member.dns_names, *member.ip_addresses}
        return tuple(sorted(after - before)), tuple(sorted(before - after))

    def _other_generations(self, client: Client) -> tuple[int, ...]:
        """Return the client's generations other than the declared one.

        Higher ones count too, because their certificates stay valid if their edit is undone.
        """
        known = {*range(1, client.cert_generation), *self.pki.issued_to(client.name).generations}
        return tuple(sorted(known - {client.cert_generation}))


def _is_other_ca(before: str, after: str) -> bool:
    """Return whether a signer is replaced, and not just written in another PEM layout."""
    return bool(before) and (bodies(before) or before) != (bodies(after) or after)


def ends_within(end: str, days: int, now: float) -> bool:
    """Return whether a certificate ends within so many days; False if its end is unknown."""
    try:
        return datetime.fromisoformat(end) - timedelta(days=days) <= datetime.fromtimestamp(
            now, UTC
        )
    except (ValueError, TypeError):
        return False
