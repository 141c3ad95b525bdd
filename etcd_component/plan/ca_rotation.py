"""The steps of a CA rotation: which are complete, and which come too early.

First all members trust the new CA too, then it signs all certificates, then the old CA is removed.
Each step is one edit and one update.
"""

from collections.abc import Iterator

from etcd_component.advice.remedy import UP, Change, Edit, Remedy
from etcd_component.advice.text import Text
from etcd_component.model import EXTERNAL, Cluster
from etcd_component.plan import ca_renewal
from etcd_component.shared.machine.finding import Finding
from etcd_component.state.records.cluster import ClusterRecord


def signer_label(cluster: Cluster) -> str:
    """The label of the CA that is to have issued every certificate in use.

    Empty while members keep their certificates, because another CA issues those of clients.
    """
    settings = cluster.settings
    return "" if settings.keeps_certificates else settings.label_of(settings.signer)


def trusted_labels(cluster: Cluster) -> tuple[str, ...]:
    """The labels of the CAs that every member is to trust; empty if there is only one."""
    labels = tuple(map(cluster.settings.label_of, cluster.settings.authorities))
    return labels if len(labels) > 1 else ()


def takes_a_step(previous: ClusterRecord, cluster: Cluster) -> bool:
    """Whether a running cluster is to trust other CAs, or to get another signer."""
    pki, signer, trusted = previous.pki, signer_label(cluster), trusted_labels(cluster)
    changes_signer = bool(signer) and signer not in pki.signing
    changes_trust = bool(trusted) and trusted not in pki.trusted
    return pki.is_certified and (changes_signer or changes_trust)


def problems(previous: ClusterRecord, cluster: Cluster) -> Iterator[Finding]:
    """A problem if the step would cut off members or clients."""
    pki = previous.pki
    # A new cluster has no clients or members to cut off.
    if not pki.is_certified or signer_label(cluster) in pki.signing:
        return
    # Members trust a postdated signer only once they have restarted with its renewal.
    is_postdated = ca_renewal.signer_is_postdated(previous, cluster)
    is_trusted = trusted_labels(cluster) in pki.trusted and not is_postdated
    if not (is_trusted or ca_renewal.cuts_off_nothing(previous, cluster)):
        yield _too_early(cluster)


def _too_early(cluster: Cluster) -> Finding:
    settings = cluster.settings
    signer = settings.signer
    external = (
        Text(
            "; an external CA is not exchanged for another in place: restore the old"
            " {etcd_ca_cert}, rotate to a generated CA, then to the new {etcd_ca_cert}. A renewal"
            " needs no rotation if it keeps key, subject and subjectKeyIdentifier"
        )
        if EXTERNAL in settings.authorities
        else ""
    )
    if settings.keeps_certificates and settings.issuer != 1:
        return Finding(
            Text(
                "without {etcd_ca_key}, a generated CA has signed the certificates of clients, and"
                " CA {issuer} cannot take its place yet",
                issuer=settings.issuer,
            ),
            Remedy(
                "keep that CA, by default 1, before any new one in {ca_trusted}",
                ca_trusted=Edit("etcd_ca_trusted", Change.SET),
            ),
        )
    if len(settings.authorities) > 1:
        listed = " and ".join(map(str, settings.authorities))
        return Finding(
            Text(
                "CA {signer} cannot sign yet ({etcd_ca_signing}): not all members trust the CAs"
                " {listed}",
                signer=signer,
                listed=listed,
            ),
            Remedy(
                "restore {ca_signing}, list all of them in {ca_trusted}, run {up}, and then"
                " repeat this edit{external}",
                ca_signing=Edit("etcd_ca_signing", Change.REVERT),
                ca_trusted=Edit("etcd_ca_trusted", Change.SET),
                up=UP,
                external=external,
            ),
        )
    return Finding(
        Text(
            "only CA {signer} would be trusted ({etcd_ca_trusted}), but certificates of another CA"
            " are in use and would be rejected",
            signer=signer,
        ),
        Remedy(
            "list both CAs in {ca_trusted} and the old one in {ca_signing}, and run {up}; set"
            " {new_ca_signing}, and run {again}; then repeat this edit{external}",
            ca_trusted=Edit("etcd_ca_trusted", Change.SET),
            ca_signing=Edit("etcd_ca_signing", Change.SET),
            up=UP,
            new_ca_signing=Edit("etcd_ca_signing", signer),
            again=UP,
            external=external,
        ),
    )
