"""The steps of a CA rotation: which are complete, and which come too early.

First all members trust the new CA too, then it signs all certificates, then the old CA is removed.
Each step is one edit and one update.
"""

from collections.abc import Iterator

from etcd_component.advice.remedy import Change, Edit, Remedy
from etcd_component.advice.text import Text
from etcd_component.model import Cluster
from etcd_component.model.words import join_words
from etcd_component.plan import ca_renewal, ca_use, ca_way
from etcd_component.plan.problem import Problem
from etcd_component.plan.types import ClusterPlan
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


def skips_steps(previous: ClusterRecord, cluster: Cluster) -> bool:
    """Tell whether the edit would cut off members or clients. A new cluster has none."""
    return previous.pki.is_certified and bool(
        _early_signer(previous, cluster) or _early_removal(previous, cluster)
    )


def skipped_steps(plan: ClusterPlan) -> Iterator[Problem]:
    """Refuse an edit that skips steps of a rotation, and name all of them."""
    previous, cluster = plan.previous, plan.cluster
    if not skips_steps(previous, cluster):
        return
    early_signer = _early_signer(previous, cluster)
    if early_signer and cluster.settings.keeps_certificates and cluster.settings.issuer != 1:
        yield _other_issuer(plan)
    else:
        steps = ca_way.way(previous, cluster, may_sign=_may_sign(previous, cluster))
        yield Problem(plan.place, early_signer or _early_removal(previous, cluster), steps)


def _may_sign(previous: ClusterRecord, cluster: Cluster) -> bool:
    """Whether all members have run with the declared signer beside another CA, and still do."""
    signer = cluster.settings.signer
    label = cluster.settings.label_of(signer)
    return (
        any(label in labels for labels in previous.pki.trusted)
        and ca_use.is_on_all_members(previous, cluster, signer)
        # Members trust a postdated signer only once they have restarted with its renewal.
        and not ca_renewal.signer_is_postdated(previous, cluster)
    )


def _early_signer(previous: ClusterRecord, cluster: Cluster) -> str:
    """Why the declared CA cannot begin to sign; empty if it can, or signs already."""
    pki, settings = previous.pki, cluster.settings
    if signer_label(cluster) in pki.signing or ca_renewal.cuts_off_nothing(previous, cluster):
        return ""
    if trusted_labels(cluster) in pki.trusted and _may_sign(previous, cluster):
        return ""
    if len(settings.authorities) > 1:
        return Text(
            "CA {signer} cannot sign yet ({etcd_ca_signing}): not all members trust the CAs"
            " {listed}",
            signer=settings.signer,
            listed=" and ".join(map(str, settings.authorities)),
        )
    return Text(
        "only CA {signer} would be trusted ({etcd_ca_trusted}), but certificates of another CA"
        " are in use and would be rejected",
        signer=settings.signer,
    )


def _early_removal(previous: ClusterRecord, cluster: Cluster) -> str:
    """Why a CA must stay although another one is on record as the signer; else empty."""
    if not previous.pki.trusted:
        return ""
    declared = cluster.settings.authorities
    dropped = [str(each) for each in ca_use.in_use(previous, cluster) if each not in declared]
    if not dropped:
        return ""
    return Text(
        "CA {dropped} would no longer be trusted ({etcd_ca_trusted}), but after an unfinished"
        " update, members or clients may have its certificates",
        dropped=join_words(dropped),
    )


def _other_issuer(plan: ClusterPlan) -> Problem:
    return Problem(
        plan.place,
        Text(
            "without {etcd_ca_key}, a generated CA has signed the certificates of clients, and"
            " CA {issuer} cannot take its place yet",
            issuer=plan.cluster.settings.issuer,
        ),
        Remedy(
            "keep that CA, by default 1, before any new one in {ca_trusted}",
            ca_trusted=Edit("etcd_ca_trusted", Change.SET),
        ),
    )
