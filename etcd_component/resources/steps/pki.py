"""The CAs, certificates and keys of clusters and of the monitor, as resources."""

import base64
from collections.abc import Sequence
from dataclasses import asdict, dataclass
from itertools import chain
from typing import Any

import pulumi
import pulumi_tls as tls

from etcd_component.advice.terms import Terms
from etcd_component.advice.text import Text, render
from etcd_component.model import (
    EXTERNAL,
    Authority,
    Cluster,
    Instance,
    resource_names,
    resource_types,
)
from etcd_component.plan.access.types import DisconnectPlan
from etcd_component.plan.delivery.types import DeliveryPlan
from etcd_component.plan.monitor.types import DeclaredMonitor
from etcd_component.plan.pki.types import (
    CertificatePlan,
    FormerFilesPlan,
    GeneratedCa,
    PkiPlan,
    Validity,
)
from etcd_component.render import crl, csr
from etcd_component.resources.engine import run
from etcd_component.resources.engine.placeholders import mask, mask_derived
from etcd_component.resources.messages import certificate_expiry, display
from etcd_component.resources.steps import rotation_record
from etcd_component.shared.pki.certificates import LOGIN_UNIT
from etcd_component.state import formats

_HOURS = 24
_CA, _LEAF = resource_types.CA_CERTIFICATE, resource_types.CERTIFICATE
_ORGANISATION = "etcd"


@dataclass(frozen=True, slots=True)
class Identity:
    """A certificate and its key in PEM, with the resource that issues the certificate."""

    certificate: pulumi.Output[str]
    key: pulumi.Output[str]
    resource: tls.LocallySignedCert
    serial: pulumi.Output[str]
    """The serial number in lower-case hex, without leading zeros."""


@dataclass(frozen=True, slots=True)
class Revoked:
    """The identity of a revoked certificate."""

    label: str
    """`CLIENT:GENERATION`, or empty if the certificate was revoked by serial number."""
    serial: str
    """The serial number, in the same format as in `Identity`."""

    def __str__(self) -> str:
        return f"{self.label}={self.serial}" if self.label else self.serial


@dataclass(frozen=True, slots=True)
class _Authority:
    certificate: pulumi.Output[str]
    key: pulumi.Output[str] | None
    """The private key, or None for an external CA that is configured without one."""


class Pki(pulumi.ComponentResource):
    """A cluster's CAs, generated once or external, as a component that issues certificates."""

    bundle: pulumi.Output[str]
    """The certificates of all trusted CAs, as PEM text."""
    token_key: tls.PrivateKey | None = None
    """The key that all members use for auth tokens. None unless `etcd_auth_token` is `jwt`."""
    revoked: pulumi.Output[list[str]]
    """The names under which a preview and a node's result list the revocations."""
    crl: pulumi.Output[str]
    """The certificate revocation list with all revocations, as DER in base64."""

    def __init__(
        self,
        cluster: Cluster,
        plan: PkiPlan,
        delivery: DeliveryPlan,
        disconnects: DisconnectPlan,
        revoked: Sequence[pulumi.Output[list[Revoked]]],
        opts: pulumi.ResourceOptions,
    ) -> None:
        """Generate the trusted CAs that are not external. `revoked` has a list for each client."""
        super().__init__(resource_types.PKI, cluster.name, None, opts)
        self._cluster, self._plan, self._settings = cluster, plan, cluster.settings
        trusted = self._settings.authorities
        authorities: dict[Authority, _Authority] = {
            each.number: self._generate(each) for each in plan.trust.generated
        }
        if EXTERNAL in trusted:
            authorities[EXTERNAL] = self._external()
        self._signer = authorities[self._settings.issuer]
        self.bundle = pulumi.Output.all(*(authorities[each].certificate for each in trusted)).apply(
            lambda pems: "".join(pem.removesuffix("\n") + "\n" for pem in pems)
        )
        if name := plan.token_key.name:
            self.token_key = _key(name, pulumi.ResourceOptions(parent=self, protect=False))
        by_serial = [Revoked("", serial) for serial in self._settings.revoked]
        self._listed = pulumi.Output.all(*revoked).apply(
            lambda by_client: [*chain.from_iterable(by_client), *by_serial]
        )
        planned = plan.revocations
        # `ended` has the certificates that a client's removal or change of login has revoked. List
        # them by label only: `revoked` becomes part of a step's command line, which their serial
        # numbers would make grow without limit.
        labels = planned.ended_labels.values()
        self.revoked = self._listed.apply(lambda listed: [*map(str, listed), *labels])
        ended = [*chain.from_iterable(planned.ended.values())]
        serials = self._listed.apply(lambda listed: [*(each.serial for each in listed), *ended])
        self.crl = pulumi.Output.all(self._signer.certificate, self._signer.key, serials).apply(
            lambda known: _crl(*known)
        )
        record = {
            "ended": dict(planned.ended),
            "labels": list(planned.labels),
            "incomplete_cas": list(planned.incomplete_cas),
            "permanent": list(planned.permanent.entries),
            "omitted": list(planned.permanent.omitted),
            "of_generations": dict(planned.of_generations),
            "absent": list(planned.absent),
        }
        self.register_outputs(
            {
                "format": formats.WITH_CREDENTIAL_ROTATIONS if delivery.hold else formats.CURRENT,
                "bundle": self.bundle,
                "revocations": record,
                **rotation_record.outputs(delivery, delivery.rotations),
                **_disconnects(disconnects),
                formats.FORMER_FILES: _former_files(plan.former_files),
            }
        )

    @property
    def secret(self) -> pulumi.Output[str]:
        """The key of the signing CA, from which other secrets can be derived."""
        assert self._signer.key is not None
        return pulumi.Output.secret(self._signer.key)

    def _external(self) -> _Authority:
        pem, key = self._settings.ca_cert or "", self._settings.ca_key
        subject = render(Text("the CA in {etcd_ca_cert}"), self._cluster.terms)
        certificate_expiry.warn_pem(subject, pem, _ROTATE)
        return _Authority(
            pulumi.Output.from_input(pem),
            None if key is None else pulumi.Output.secret(mask(key)),
        )

    def _generate(self, ca: GeneratedCa) -> _Authority:
        number = ca.number
        name = resource_names.generated_ca(self._cluster.name, number)
        # Protect only the CA that signs, because a CA rotation must be able to delete the other CA.
        signs = number == self._settings.issuer
        child = pulumi.ResourceOptions(
            parent=self, protect=bool(self._settings.safeguard and signs)
        )
        key = _key(name, child)
        # Let a renewal replace a certificate that has expired or is not valid yet; the key stays.
        # Otherwise ignore a changed validity setting, because a new CA certificate would restart
        # all members.
        own = (
            pulumi.ResourceOptions(protect=False)
            if ca.is_renewed
            else pulumi.ResourceOptions(ignore_changes=["validityPeriodHours"])
        )
        unit = LOGIN_UNIT if number in self._plan.trust.for_logins else None
        certificate = tls.SelfSignedCert(
            name,
            private_key_pem=key.private_key_pem,
            subject=tls.SelfSignedCertSubjectArgs(
                common_name=name, organization=_ORGANISATION, organizational_unit=unit
            ),
            allowed_uses=["cert_signing", "crl_signing", "digital_signature"],
            validity_period_hours=_validity_hours(ca.validity, _CA, name),
            is_ca_certificate=True,
            set_subject_key_id=True,
            opts=pulumi.ResourceOptions.merge(child, own),
        )
        certificate_expiry.warn(
            f"CA {number} of cluster {self._cluster.name}", certificate.validity_end_time, _ROTATE
        )
        return _Authority(certificate.cert_pem, key.private_key_pem)

    def issue(self, plan: CertificatePlan, opts: pulumi.ResourceOptions) -> Identity:
        """Register a key and its certificate.

        A member's certificate serves both its ports and client use, because peers and the gRPC
        gateway present their server certificate.
        """
        name, member = plan.name, plan.holder if isinstance(plan.holder, Instance) else None
        subject = {"common_name": plan.subject}
        if not plan.has_common_name:
            subject = {"common_name": "", "unit": plan.subject}
        key = _key(plan.key_name, opts)
        if plan.changes_signer:
            # Force the replacement. The provider would keep the certificate if the text of the
            # previous CA was not strict PEM.
            opts = opts.merge(pulumi.ResourceOptions(replace_on_changes=["caCertPem"]))
        # The signing request inherits the secret flag from the key. It holds no secret, so remove
        # the flag.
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
        hours = _validity_hours(plan.validity, _LEAF, name)
        certificate = tls.LocallySignedCert(
            name,
            ca_cert_pem=self._signer.certificate,
            ca_private_key_pem=self._signer.key,
            cert_request_pem=mask_derived(names, request),
            allowed_uses=["client_auth", "digital_signature", *(["server_auth"] if member else [])],
            validity_period_hours=mask_derived(names, hours),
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


def issue_monitor_certificate(
    plan: DeclaredMonitor, name: str, parent: pulumi.Resource
) -> Sequence[pulumi.Output[str]]:
    """Generate the monitor's own CA. Return it, the server's certificate and its key in PEM."""
    child = pulumi.ResourceOptions(parent=parent)
    authority = _key(f"{name}-ca", child)
    ca = tls.SelfSignedCert(
        f"{name}-ca",
        private_key_pem=authority.private_key_pem,
        subject=tls.SelfSignedCertSubjectArgs(
            common_name="etcd-monitor-ca", organization=_ORGANISATION
        ),
        allowed_uses=["cert_signing", "digital_signature"],
        validity_period_hours=_validity_hours(plan.ca_validity, _CA, f"{name}-ca"),
        is_ca_certificate=True,
        set_subject_key_id=True,
        opts=child,
    )
    key = _key(name, child)
    request = tls.CertRequest(
        name,
        private_key_pem=key.private_key_pem,
        subject=tls.CertRequestSubjectArgs(common_name="etcd-monitor", organization=_ORGANISATION),
        dns_names=list(plan.model.dns_names),
        ip_addresses=list(plan.model.ip_addresses),
        opts=child,
    )
    certificate = tls.LocallySignedCert(
        name,
        ca_cert_pem=ca.cert_pem,
        ca_private_key_pem=authority.private_key_pem,
        cert_request_pem=request.cert_request_pem,
        allowed_uses=["digital_signature", "server_auth"],
        validity_period_hours=_validity_hours(plan.certificate_validity, _LEAF, name),
        early_renewal_hours=_MONITOR_RENEW_DAYS * _HOURS,
        set_subject_key_id=True,
        opts=child,
    )
    return ca.cert_pem, certificate.cert_pem, pulumi.Output.secret(key.private_key_pem)


_MONITOR_RENEW_DAYS = 400

_RENEW = Text("raise {etcd_cert_generation}, or set {etcd_cert_renew_days} above the days left")
_ROTATE = "renew or rotate the CA: see `etcd-cluster help certificates`"


def _disconnects(plan: DisconnectPlan) -> dict[str, Any]:
    """Return the output that makes the next update close connections if this one is interrupted."""
    if not plan.owed.number:
        return {}
    # A password that the preview does not know may turn out to be unchanged.
    is_unknown = plan.owed.pending and pulumi.runtime.is_dry_run()
    return {"disconnects": pulumi.UNKNOWN if is_unknown else plan.owed.number}


def _former_files(plan: FormerFilesPlan) -> object:
    """Return the output that records the clients' previous files.

    If the value changes, a preview leaves it unknown, because `client-replaced` may run between a
    saved plan and its update.
    """
    if plan.changes and pulumi.runtime.is_dry_run():
        return pulumi.UNKNOWN
    return {name: asdict(files) for name, files in plan.by_client.items()}


def _validity_hours(validity: Validity, kind: str, name: str) -> int:
    """Return the planned validity, or a different one if a saved plan expects a new certificate.

    If a certificate's names were unknown in the saved plan, its validity was unknown too. The
    engine then requires the replacement, even if the names turn out to be unchanged.
    """
    saved = run.current().saved_plan
    is_expected = saved and saved.may_change(kind, name, "validityPeriodHours")
    return validity.hours_to_reissue if is_expected else validity.hours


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
    signed = crl.sign(ca_cert, ca_key, (int(serial, 16) for serial in serials))
    return base64.b64encode(signed).decode()


def _key(name: str, opts: pulumi.ResourceOptions) -> tls.PrivateKey:
    return tls.PrivateKey(name, algorithm="ECDSA", ecdsa_curve="P256", opts=opts)
