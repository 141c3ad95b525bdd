"""The steps of a CA rotation that are complete, and those that come too early.

First all members trust the new CA too, then it signs all certificates, then the old CA is removed.
Each step is one edit and one update.
"""

from collections.abc import Iterator

from etcd_component.advice.codes import Coded
from etcd_component.advice.message import Message
from etcd_component.advice.remedy import REPEAT_LATER, Edit, EditKind, Remedy
from etcd_component.model import Cluster
from etcd_component.plan.pki import ca_renewal, cas_in_use, rotation_steps
from etcd_component.plan.pki.types import RotationPlan
from etcd_component.plan.types import ClusterPlan
from etcd_component.state.records.pki import PkiRecord
from etcd_component.text.words import join_words


def signer_label(cluster: Cluster) -> str:
    """Return the label of the CA that will have issued every certificate after the update.

    Return "" while adopted members keep their former certificates, because two CAs are then in use:
    another CA issues the certificates of clients.
    """
    settings = cluster.settings
    return "" if settings.keeps_certificates else settings.label_of(settings.signer)


def trusted_labels(cluster: Cluster) -> tuple[str, ...]:
    """Return the labels of the CAs that every member is to trust; empty if there is only one."""
    labels = tuple(map(cluster.settings.label_of, cluster.settings.authorities))
    return labels if len(labels) > 1 else ()


def build_plan(pki: PkiRecord, cluster: Cluster) -> RotationPlan:
    """Decide which steps of a rotation are complete after the update.

    No step becomes complete in an update that skips an instance whose machine is down.
    """
    signer, trusted = signer_label(cluster), trusted_labels(cluster)
    is_new_signer = bool(signer) and signer not in pki.signing
    is_new_trust = bool(trusted) and trusted not in pki.trusted
    misses_one = any(instance.is_absent for instance in cluster.instances)
    return RotationPlan(
        takes_step=pki.is_certified and (is_new_signer or is_new_trust),
        is_certified=pki.is_certified or not misses_one,
        signer="" if misses_one and is_new_signer else signer,
        trusted=() if misses_one and is_new_trust else trusted,
    )


def skips_steps(plan: ClusterPlan) -> bool:
    """Return whether the edit skips a step, and so would cut off members or clients.

    Return False for a new cluster, where no certificates are in use yet.
    """
    return plan.previous.pki.is_certified and bool(
        _why_signer_is_early(plan) or _why_removal_is_early(plan)
    )


def refuse_skipped_steps(plan: ClusterPlan) -> Iterator[Message]:
    """Refuse an edit that skips steps of a rotation, and name all of them."""
    cluster = plan.cluster
    if not skips_steps(plan):
        return
    early_signer = _why_signer_is_early(plan)
    if early_signer and cluster.settings.keeps_certificates and cluster.settings.issuer != 1:
        yield _issuer_change_problem(plan)
    elif text := early_signer or _why_removal_is_early(plan):
        yield Message.refusal(
            plan.place, text, rotation_steps.advise(plan, may_sign=_may_sign(plan))
        )


def refuse_dropping_first_ca(plan: ClusterPlan) -> Iterator[Message]:
    """Refuse to drop the protected CA of an unfinished creation. Pulumi would refuse that too."""
    pki, kept = plan.previous.pki, {each.number for each in plan.pki.trust.generated}
    for number in () if pki.is_certified else pki.protected_cas:
        if number not in kept:
            yield Message.refusal(
                plan.place,
                Coded(
                    "first-ca-protected",
                    "{etcd_safeguard} protects CA {ca}, and the first update has not finished",
                    ca=number,
                ),
                REPEAT_LATER,
            )


def _may_sign(plan: ClusterPlan) -> bool:
    """Return whether the declared signing CA is trusted by all members, so that it may sign.

    A finished update must have installed that CA beside another CA, and all members must still have
    it.
    """
    signer = plan.cluster.settings.signer
    label = plan.cluster.settings.label_of(signer)
    return (
        any(label in labels for labels in plan.previous.pki.trusted)
        and cas_in_use.is_on_all_members(plan, signer)
        # A CA that is not valid yet may not sign, because members trust it only after they have
        # restarted with its renewed certificate.
        and not ca_renewal.signer_is_postdated(plan)
    )


def _why_signer_is_early(plan: ClusterPlan) -> Coded | None:
    """Say why the declared CA cannot begin to sign; None if it can, or signs already."""
    pki, cluster, settings = plan.previous.pki, plan.cluster, plan.cluster.settings
    if signer_label(cluster) in pki.signing or ca_renewal.cuts_off_nothing(plan):
        return None
    if trusted_labels(cluster) in pki.trusted and _may_sign(plan):
        return None
    if len(settings.authorities) > 1:
        return Coded(
            "signer-not-trusted-yet",
            "CA {signer} cannot sign yet ({etcd_ca_signing}): not all members trust the CAs"
            " {listed}",
            signer=settings.signer,
            listed=" and ".join(map(str, settings.authorities)),
        )
    return Coded(
        "ca-exchanged-at-once",
        "only CA {signer} would be trusted ({etcd_ca_trusted}), but certificates of another CA"
        " are in use and would be rejected",
        signer=settings.signer,
    )


def _why_removal_is_early(plan: ClusterPlan) -> Coded | None:
    """Say why a CA cannot be removed yet; None if it can.

    After an unfinished update, certificates of that CA may be in use although the state records
    another signer.
    """
    if not plan.previous.pki.trusted:
        return None
    declared = plan.cluster.settings.authorities
    dropped = [str(each) for each in cas_in_use.find_all(plan) if each not in declared]
    if not dropped:
        return None
    return Coded(
        "removed-ca-still-in-use",
        "CA {dropped} would no longer be trusted ({etcd_ca_trusted}), but after an unfinished"
        " update, members or clients may have its certificates",
        dropped=join_words(dropped),
    )


def _issuer_change_problem(plan: ClusterPlan) -> Message:
    return Message.refusal(
        plan.place,
        Coded(
            "client-issuer-changed",
            "without {etcd_ca_key}, a generated CA has signed the certificates of clients, and"
            " CA {issuer} cannot take its place yet",
            issuer=plan.cluster.settings.issuer,
        ),
        Remedy(
            "keep that CA, by default 1, before any new one in {ca_trusted}",
            ca_trusted=Edit("etcd_ca_trusted", EditKind.SET),
        ),
    )
