"""CAs, certificates and keys of clusters and of the monitor."""

import base64
from collections.abc import Sequence
from dataclasses import asdict, dataclass
from itertools import chain

import pulumi
import pulumi_tls as tls

from etcd_component.advice.terms import Terms
from etcd_component.advice.text import Text, render
from etcd_component.model import (
    EXTERNAL,
    Cluster,
    Instance,
    Monitor,
    resource_names,
    resource_types,
)
from etcd_component.plan import revocations
from etcd_component.plan.trust import changes_signer, is_for_logins
from etcd_component.render import crl, csr
from etcd_component.resources import certificate_expiry, display, run
from etcd_component.resources.placeholders import derived, masked
from etcd_component.shared.pki.certificates import LOGIN_UNIT, is_out_of_date, is_postdated
from etcd_component.state import formats
from etcd_component.state.records.cluster import ClusterRecord
from etcd_component.state.records.monitor import MonitorRecord
from etcd_component.state.records.pki import CertificateRecord

_HOURS = 24
_CA, _LEAF = resource_types.CA_CERTIFICATE, resource_types.CERTIFICATE
_ORGANISATION = "etcd"


@dataclass(frozen=True, slots=True)
class Identity:
    """A certificate and its key, PEM, and the resource that issues the certificate."""

    certificate: pulumi.Output[str]
    key: pulumi.Output[str]
    resource: tls.LocallySignedCert
    serial: pulumi.Output[str]
    """The certificate's serial number, lower-case hex without leading zeros."""


@dataclass(frozen=True, slots=True)
class Revoked:
    """A revoked certificate."""

    label: str
    """`CLIENT:GENERATION`; empty for one that was revoked by its serial number."""
    serial: str
    """As in `Identity`."""

    def __str__(self) -> str:
        return f"{self.label}={self.serial}" if self.label else self.serial


@dataclass(frozen=True, slots=True)
class _Authority:
    certificate: pulumi.Output[str]
    key: pulumi.Output[str] | None
    """None for an external CA that is configured without its key: it cannot sign."""


class Pki(pulumi.ComponentResource):
    """The CAs of a cluster, generated once or external, and the certificates they issue."""

    bundle: pulumi.Output[str]
    """PEM certificates of all trusted CAs."""
    token_key: tls.PrivateKey | None = None
    """Signs and verifies auth tokens on all members; None unless `etcd_auth_token` is `jwt`."""
    revoked: pulumi.Output[list[str]]
    """All revocations, as a preview and the result of a node name them."""
    crl: pulumi.Output[str]
    """The same as a certificate revocation list: DER, in base64."""

    def __init__(
        self,
        cluster: Cluster,
        previous: ClusterRecord,
        revoked: Sequence[pulumi.Output[list[Revoked]]],
        opts: pulumi.ResourceOptions,
    ) -> None:
        """Generate the trusted CAs that are not external. `revoked` has a list for each client."""
        super().__init__(resource_types.PKI, cluster.name, None, opts)
        self._cluster, self._previous, self._settings = cluster, previous, cluster.settings
        authorities = {
            each: self._external() if each == EXTERNAL else self._generate(each)
            for each in self._settings.authorities
        }
        self._release_expired()
        self._signer = authorities[self._settings.issuer]
        self._signer_is_for_logins = is_for_logins(previous, cluster, self._settings.issuer)
        self.bundle = pulumi.Output.all(
            *(authority.certificate for authority in authorities.values())
        ).apply(lambda pems: "".join(pem.removesuffix("\n") + "\n" for pem in pems))
        if self._settings.auth_token == "jwt":  # noqa: S105 - the name of a kind
            name = resource_names.token_key(cluster.name, self._settings.auth_token_generation)
            self.token_key = _key(name, pulumi.ResourceOptions(parent=self, protect=False))
        by_serial = [Revoked("", serial) for serial in self._settings.revoked]
        self._listed = pulumi.Output.all(*revoked).apply(
            lambda by_client: [*chain.from_iterable(by_client), *by_serial]
        )
        planned = revocations.planned(previous, cluster)
        # Without their serial numbers, which would let a command line grow for ever.
        labels = [revocations.label(*each) for each in planned.ended.items()]
        self.revoked = self._listed.apply(lambda listed: [*map(str, listed), *labels])
        ended = [*chain.from_iterable(planned.ended.values())]
        serials = self._listed.apply(lambda listed: [*(each.serial for each in listed), *ended])
        self.crl = pulumi.Output.all(self._signer.certificate, self._signer.key, serials).apply(
            lambda known: _crl(*known)
        )
        record = {"revocations": asdict(planned)}
        self.register_outputs({"format": formats.CURRENT, "bundle": self.bundle, **record})

    @property
    def secret(self) -> pulumi.Output[str]:
        """The key of the CA that issues certificates, from which other secrets can be derived."""
        assert self._signer.key is not None
        return pulumi.Output.secret(self._signer.key)

    def _is_out_of_date(self, number: int) -> bool:
        pem = self._previous.pki.ca(number).pem
        return is_out_of_date(pem, certificate_expiry.now().timestamp())

    def _release_expired(self) -> None:
        """Unprotect an expired CA that is no longer trusted, so that the next update can delete it.

        The engine deletes nothing that was protected when the update began.
        """
        if not self._previous.protected:
            return
        for number in self._previous.pki.generated_cas:
            if number not in self._settings.authorities and self._is_out_of_date(number):
                self._generate(number)

    def _external(self) -> _Authority:
        pem, key = self._settings.ca_cert or "", self._settings.ca_key
        subject = render(Text("the CA in {etcd_ca_cert}"), self._cluster.terms)
        certificate_expiry.warn_pem(subject, pem, _ROTATE)
        return _Authority(
            pulumi.Output.from_input(pem),
            None if key is None else pulumi.Output.secret(masked(key)),
        )

    def _generate(self, number: int) -> _Authority:
        name = resource_names.generated_ca(self._cluster.name, number)
        # Only the CA that signs is protected: in a rotation the other one is deleted.
        signs = number == self._settings.issuer
        child = pulumi.ResourceOptions(parent=self, protect=self._settings.safeguard and signs)
        key = _key(name, child)
        # An expired or postdated certificate is replaced, and keeps its key. Another validity must
        # not replace a valid one, because all members would restart.
        own = (
            pulumi.ResourceOptions(protect=False)
            if self._is_out_of_date(number)
            else pulumi.ResourceOptions(ignore_changes=["validityPeriodHours"])
        )
        unit = LOGIN_UNIT if is_for_logins(self._previous, self._cluster, number) else None
        certificate = tls.SelfSignedCert(
            name,
            private_key_pem=key.private_key_pem,
            subject=tls.SelfSignedCertSubjectArgs(
                common_name=name, organization=_ORGANISATION, organizational_unit=unit
            ),
            allowed_uses=["cert_signing", "crl_signing", "digital_signature"],
            validity_period_hours=_hours(
                self._previous.pki.ca(number), _CA, name, self._settings.ca_days
            ),
            is_ca_certificate=True,
            set_subject_key_id=True,
            opts=pulumi.ResourceOptions.merge(child, own),
        )
        certificate_expiry.warn(
            f"CA {number} of cluster {self._cluster.name}", certificate.validity_end_time, _ROTATE
        )
        return _Authority(certificate.cert_pem, key.private_key_pem)

    def issue(
        self,
        name: str,
        opts: pulumi.ResourceOptions,
        *,
        member: Instance | None = None,
        common_name: str | None = None,
        key_name: str = "",
        is_login: bool = False,
    ) -> Identity:
        """The key and certificate of a `member`, else of a client.

        A member's is for both its ports and for client use: peers and the gRPC gateway present
        their server certificate. Another `key_name` has a new key, as another
        `etcd_cert_generation` has.

        A CA for logins gives a common name only to a certificate that `is_login`. All others have
        their holder's name as the organizational unit, which etcd ignores.
        """
        holder = common_name or name
        subject = {"common_name": holder}
        if self._signer_is_for_logins and not is_login:
            subject = {"common_name": "", "unit": holder}
        generation = self._settings.cert_generation
        key = _key(key_name or resource_names.certificate_key(name, 1, generation), opts)
        if changes_signer(self._previous, self._cluster, name):
            # The provider would keep the certificate if the former CA's text was not strict PEM.
            opts = opts.merge(pulumi.ResourceOptions(replace_on_changes=["caCertPem"]))
        # Made from a secret, but not secret itself.
        request = pulumi.Output.unsecret(
            key.private_key_pem.apply(
                lambda pem: csr.request(
                    pem,
                    **subject,
                    organisation=_ORGANISATION,
                    dns_names=member.dns_names if member else (),
                    ip_addresses=member.ip_addresses if member else (),
                )
            )
        )
        names = member and str(member.cert_names)
        hours = _hours(self._previous.pki.certificate(name), _LEAF, name, self._settings.cert_days)
        certificate = tls.LocallySignedCert(
            name,
            ca_cert_pem=self._signer.certificate,
            ca_private_key_pem=self._signer.key,
            cert_request_pem=derived(names, request),
            allowed_uses=["client_auth", "digital_signature", *(["server_auth"] if member else [])],
            validity_period_hours=derived(names, hours),
            early_renewal_hours=self._settings.cert_renew_days * _HOURS,
            set_subject_key_id=True,
            opts=opts,
        )
        terms = self._cluster.terms
        renew = render(_RENEW, terms)
        certificate_expiry.warn(f"the certificate of {name}", certificate.validity_end_time, renew)
        # The provider's ID of a certificate is its serial number, in decimal.
        serial = certificate.id.apply(lambda number: f"{int(number):x}")
        pem = pulumi.Output.all(certificate.cert_pem, serial, self._listed)
        return Identity(
            pem.apply(lambda known: _require_not_revoked(name, terms, *known)),
            pulumi.Output.secret(key.private_key_pem),
            certificate,
            serial,
        )


def listener(
    previous: MonitorRecord, name: str, monitor: Monitor, parent: pulumi.Resource
) -> Sequence[pulumi.Output[str]]:
    """Generate the monitor's own CA; PEM of that, of its server's certificate and of its key."""
    child = pulumi.ResourceOptions(parent=parent)
    authority = _key(f"{name}-ca", child)
    ca = tls.SelfSignedCert(
        f"{name}-ca",
        private_key_pem=authority.private_key_pem,
        subject=tls.SelfSignedCertSubjectArgs(
            common_name="etcd-monitor-ca", organization=_ORGANISATION
        ),
        allowed_uses=["cert_signing", "digital_signature"],
        validity_period_hours=_hours(previous.ca, _CA, f"{name}-ca", _MONITOR_CA_DAYS),
        is_ca_certificate=True,
        set_subject_key_id=True,
        opts=child,
    )
    key = _key(name, child)
    request = tls.CertRequest(
        name,
        private_key_pem=key.private_key_pem,
        subject=tls.CertRequestSubjectArgs(common_name="etcd-monitor", organization=_ORGANISATION),
        dns_names=list(monitor.dns_names),
        ip_addresses=list(monitor.ip_addresses),
        opts=child,
    )
    certificate = tls.LocallySignedCert(
        name,
        ca_cert_pem=ca.cert_pem,
        ca_private_key_pem=authority.private_key_pem,
        cert_request_pem=request.cert_request_pem,
        allowed_uses=["digital_signature", "server_auth"],
        validity_period_hours=_hours(previous.certificate, _LEAF, name, _MONITOR_DAYS),
        early_renewal_hours=_MONITOR_RENEW_DAYS * _HOURS,
        set_subject_key_id=True,
        opts=child,
    )
    return ca.cert_pem, certificate.cert_pem, pulumi.Output.secret(key.private_key_pem)


_MONITOR_CA_DAYS = 7300
# Browsers refuse the certificate of a server that is valid for longer than 825 days.
_MONITOR_DAYS = 800
_MONITOR_RENEW_DAYS = 400

_RENEW = Text("raise {etcd_cert_generation}, or set {etcd_cert_renew_days} above the days left")
_ROTATE = "renew or rotate the CA: see `etcd-cluster help certificates`"


def _hours(before: CertificateRecord, kind: str, name: str, days: int) -> int:
    """The validity of a certificate: these days, and one hour more after every other postdating.

    The provider renews an expired certificate, but not one from a clock that was ahead, which nodes
    and clients reject until its time has come. Another validity has it issue that one again.

    So it does if a saved plan has left the names open, and the validity with them: the engine then
    demands the planned replacement, even if the names turn out to be the same.
    """
    recorded = before.hours
    if recorded // _HOURS != days:
        return days * _HOURS
    plan = run.current().saved_plan
    is_planned = plan and plan.may_change(kind, name, "validityPeriodHours")
    if not (is_planned or is_postdated(before.pem, certificate_expiry.now().timestamp())):
        return recorded
    return days * _HOURS + (recorded == days * _HOURS)


def _require_not_revoked(
    name: str, terms: Terms, pem: str, serial: str, revoked: Sequence[Revoked]
) -> str:
    if serial in {entry.serial for entry in revoked}:
        refusal = Text(
            "{etcd_revoked} lists {serial}, the current certificate of {name}. Fix: renew it"
            " in the same edit: raise {etcd_cert_generation}, or the client's own"
            " cert_generation",
            serial=serial,
            name=name,
        )
        raise display.run_error(render(refusal, terms))
    return pem


def _crl(ca_cert: str, ca_key: str, serials: Sequence[str]) -> str:
    signed = crl.signed(ca_cert, ca_key, (int(serial, 16) for serial in serials))
    return base64.b64encode(signed).decode()


def _key(name: str, opts: pulumi.ResourceOptions) -> tls.PrivateKey:
    return tls.PrivateKey(name, algorithm="ECDSA", ecdsa_curve="P256", opts=opts)
