"""Decode a cluster's CAs, keys and certificates from the state."""

import re
from collections.abc import Iterator, Mapping, Sequence
from typing import Final

from etcd_component.etcd_api.auth import CERT_SUFFIX
from etcd_component.model import resource_names, resource_types
from etcd_component.model.decoding import from_json
from etcd_component.shared.pki import certificates
from etcd_component.state.formats import FORMER_FILES
from etcd_component.state.last_update import LastUpdate
from etcd_component.state.records.former_files import FormerFiles
from etcd_component.state.records.instance import InstanceRecord
from etcd_component.state.records.pki import CertificateRecord, Issued, PkiRecord, Revocations

_LABEL: Final = r"(?:external-[0-9a-f]{8}|\d+)"
"""The pattern of a CA's label; see `Settings.label_of`."""


def read(state: LastUpdate, cluster: str, instances: Mapping[str, InstanceRecord]) -> PkiRecord:
    """Return the PKI record of a cluster with these instances."""
    prefix = resource_names.client(cluster, "")
    of_clients = [
        resource_names.admin_certificate(cluster),
        resource_names.monitoring_certificate(cluster),
        *state.names(resource_types.CERTIFICATE, prefix),
    ]
    issued = {
        name: certificate(state, resource_types.CERTIFICATE, name)
        for name in (*instances, *of_clients)
        if (resource_types.CERTIFICATE, name) in state.outputs
    }
    cas = _generated_cas(state, cluster)
    bundle = state.text_output(resource_types.PKI, cluster, "bundle")
    external = _without_generated(state, cluster, bundle, cas)
    kept = {
        name: each.kept_certificate
        for name, each in instances.items()
        if each.kept_certificate and not each.lost
    }
    signers = {issued[name].chain for name in of_clients if name in issued}
    keys = (
        name
        for start in (f"{cluster}-", prefix)
        for name in state.names(resource_types.PRIVATE_KEY, start)
    )
    former = state.output(resource_types.PKI, cluster, FORMER_FILES) or {}
    return PkiRecord(
        bundle=bundle,
        external_ca=external or None,
        generated_cas=cas,
        protected_cas=tuple(
            each
            for each in cas
            if state.is_protected(
                resource_types.PRIVATE_KEY, resource_names.generated_ca(cluster, each)
            )
        ),
        signers=frozenset({*signers, external if kept else ""} - {""}),
        certificates=issued,
        kept_certificates=kept,
        public_keys={
            name: state.text_output(resource_types.PRIVATE_KEY, name, "publicKeyPem")
            for name in keys
        },
        clients={
            name.removeprefix(prefix): _serials(state, name)
            for name in state.names(resource_types.CLIENT, prefix)
        },
        revocations=_revocations(state, cluster, instances, [*cas]),
        former_files={name: from_json(FormerFiles, each) for name, each in former.items()},
        is_certified=state.is_stashed(resource_names.record(cluster, "certified")),
        signing=frozenset(labels[0] for labels in _rotation_steps(state, cluster, "signs")),
        trusted=frozenset(_rotation_steps(state, cluster, "trusted")),
    )


def certificate(state: LastUpdate, kind: str, name: str) -> CertificateRecord:
    """Return the certificate or CA of that type and logical name, or an empty record."""
    # An interrupted update may leave two keys, so take the key that the certificate depends on.
    needed = state.exported.get((kind, name), {}).get("dependencies") or ()
    own = (each for each in map(resource_names.of_urn, needed) if each.startswith(name))
    keys = (state.secret_text(resource_types.PRIVATE_KEY, each, "privateKeyPem") for each in own)
    return CertificateRecord(
        pem=state.text_output(kind, name, "certPem"),
        hours=int(state.outputs.get((kind, name), {}).get("validityPeriodHours") or 0),
        end=state.text_output(kind, name, "validityEndTime"),
        request=state.text_output(kind, name, "certRequestPem"),
        chain=state.text_output(kind, name, "caCertPem")
        or state.secret_text(kind, name, "caCertPem"),
        private_key=next(filter(None, keys), ""),
        ca_key=state.secret_text(kind, name, "caPrivateKeyPem"),
    )


def _generated_cas(state: LastUpdate, cluster: str) -> dict[int, CertificateRecord]:
    kind = resource_types.CA_CERTIFICATE
    return {
        number: certificate(state, kind, name)
        for name in state.names(kind, resource_names.generated_ca(cluster, 1))
        if (number := resource_names.ca_number(cluster, name))
    }


def _without_generated(
    state: LastUpdate, cluster: str, bundle: str, cas: Mapping[int, CertificateRecord]
) -> str:
    for number, ca in cas.items():
        named = state.find_resources(
            resource_types.CA_CERTIFICATE, resource_names.generated_ca(cluster, number)
        )
        # Remove only a CA that `Pki` has generated. A program may make its own CA with a resource
        # of the same type, and that CA is external.
        if any(resource_types.is_within(each.urn, resource_types.PKI) for each in named):
            bundle = bundle.replace(ca.pem, "")
    return bundle.strip()


def _rotation_steps(state: LastUpdate, cluster: str, step: str) -> Iterator[tuple[str, ...]]:
    """Yield the CA labels of each Stash that `resource_names.ca_step` named for `step`."""
    prefix = f"{cluster}-ca-"
    for name in state.names(resource_types.STASH, prefix):
        if found := re.fullmatch(f"((?:{_LABEL}-)+){step}", name.removeprefix(prefix)):
            yield tuple(re.findall(_LABEL, found[1]))


def _revocations(
    state: LastUpdate, cluster: str, instances: Mapping[str, InstanceRecord], cas: Sequence[int]
) -> Revocations:
    recorded = state.output(resource_types.PKI, cluster, "revocations") or {}
    if "ended" not in recorded:
        # Releases up to 0.4 forgot a client's certificates when they removed the client, so any CA
        # in use may have signed certificates that the state lacks. They recorded the list's entries
        # only with each member.
        labels = {
            entry for each in instances.values() if not each.lost for entry in each.revoked or ()
        }
        return Revocations(labels=sorted(labels), incomplete_cas=sorted(cas) if instances else [])
    return Revocations(
        ended=recorded["ended"],
        labels=recorded["labels"],
        incomplete_cas=[*map(int, recorded["incomplete_cas"])],
        permanent=recorded.get("permanent", ()),
        omitted=recorded.get("omitted", ()),
        of_generations=recorded.get("of_generations", {}),
        absent=recorded.get("absent", ()),
    )


def _serials(state: LastUpdate, name: str) -> Issued:
    generations = {
        number: state.text_output(resource_types.LOCAL_COMMAND, command, "stdout").split()
        for command in state.names(resource_types.LOCAL_COMMAND, f"{name}:")
        if (number := resource_names.serials_generation(name, command))
    }
    current = certificates.first(state.text_output(resource_types.CERTIFICATE, name, "certPem"))
    if current is None:
        return Issued(generations, "", None)
    is_login = CERT_SUFFIX.encode() in current.subject
    return Issued(generations, f"{current.serial:x}", "certificate" if is_login else "password")
