"""The steps of a CA rotation: which are complete, and which come too early.

First all members trust the new CA too, then it signs all certificates, then the old CA is removed.
Each step is one edit and one update.
"""

from collections.abc import Iterator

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
            Text("keep that CA, by default 1, before any new one in {etcd_ca_trusted}"),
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
            Text(
                "restore {etcd_ca_signing}, list all of them in {etcd_ca_trusted}, run `pulumi"
                " up`, and then repeat this edit{external}",
                external=external,
            ),
        )
    return Finding(
        Text(
            "only CA {signer} would be trusted ({etcd_ca_trusted}), but certificates of another CA"
            " are in use and would be rejected",
            signer=signer,
        ),
        Text(
            "list both CAs in {etcd_ca_trusted} and the old one in {etcd_ca_signing}, and run"
            " `pulumi up`; set {etcd_ca_signing:{signer}}, and run `pulumi up`; then repeat this"
            " edit{external}",
            signer=signer,
            external=external,
        ),
    )
