"""Sentences on what an update does to CAs, certificates and token keys."""

from collections.abc import Iterator

from etcd_component.advice.text import Text
from etcd_component.model import EXTERNAL, Authority, Client, Settings
from etcd_component.plan.pki.types import (
    CertificatePlan,
    PkiPlan,
    Reissue,
    RevocationPlan,
    TrustPlan,
)
from etcd_component.plan.types import ClusterPlan
from etcd_component.text.words import join_words, sentence


def changes(plan: ClusterPlan) -> Iterator[str]:
    """Yield the sentences on an existing cluster's CAs, certificates and token keys."""
    pki = plan.pki
    if pki.expired_ca and pki.expired_ca.is_replaced:
        yield f"{pki.expired_ca.fault}: the data is kept"
    yield from _describe_cas(pki.trust)
    yield from _describe_reissues(plan)
    yield from revocations(pki.revocations)
    if pki.token_key.is_replaced:
        yield "the keys that sign tokens are replaced"


def changed_trust(pki: PkiPlan) -> list[str]:
    """Name the new files that members load only when they restart."""
    return [
        *(["CA bundle"] if pki.trust.changes_bundle else []),
        *(["token keys"] if pki.token_key.is_replaced else []),
    ]


def revocations(plan: RevocationPlan) -> Iterator[str]:
    """Name the certificates that become revoked, and those that no longer are."""
    if plan.ending:
        yield f"the former certificates of {join_words(plan.ending)} are revoked for good"
    if plan.added:
        yield f"certificates {join_words(plan.added)} are revoked for good"
    if plan.lifted:
        lifted = join_words(plan.lifted)
        yield f"certificates {lifted} are no longer revoked, because their update did not finish"


def _describe_cas(trust: TrustPlan) -> Iterator[str]:
    for authority in trust.renewed:
        yield _name_ca(authority) + " is renewed with the same key"
    added, removed = [*trust.added], [*trust.removed]
    if EXTERNAL in added and EXTERNAL in removed:
        added.remove(EXTERNAL)
        removed.remove(EXTERNAL)
        yield _name_ca(EXTERNAL) + " is replaced"
    if added:
        yield sentence([*map(_name_ca, added)], "become<s|> trusted by members and clients")
    if removed:
        yield sentence([*map(_name_ca, removed)], "<is|are> no longer trusted")


def _name_ca(authority: Authority) -> str:
    return Text("the CA of {etcd_ca_cert}") if authority == EXTERNAL else f"CA {authority}"


def _describe_reissues(plan: ClusterPlan) -> Iterator[str]:
    """Yield a sentence for each reason why certificates are reissued."""
    certificates, settings = plan.pki.certificates, plan.cluster.settings
    by_holder = certificates.by_holder(each.name for each in plan.present)
    reasons = {holder: _reason(each, settings) for holder, each in by_holder.items()}
    effect = "" if plan.pki.replaces_expired_ca else " (no restart)"
    for reason in dict.fromkeys(filter(None, reasons.values())):
        holders = [holder for holder in reasons if reasons[holder] == reason]
        is_all = holders == [*reasons] and not certificates.adopted
        subject = "all certificates" if is_all else f"the certificates of {join_words(holders)}"
        yield Text("{subject} are {reason}{effect}", subject=subject, reason=reason, effect=effect)


def _reason(certificate: CertificatePlan, settings: Settings) -> str:
    """Say why a certificate is reissued. The text is empty if it stays."""
    if certificate.reissue is None:
        return ""
    if certificate.reissue is Reissue.NAMES:
        added = (f"with {name}" for name in certificate.added_names)
        removed = (f"without {name}" for name in certificate.removed_names)
        return f"reissued {join_words([*added, *removed])}"
    if certificate.reissue is Reissue.LOGIN:
        assert isinstance(certificate.holder, Client)
        return f"reissued for a login by {certificate.holder.login}"
    return {
        Reissue.KEY: "reissued with new keys",
        Reissue.SIGNER: "reissued by " + _name_ca(settings.issuer),
        Reissue.VALIDITY: f"reissued, valid for {settings.cert_days} days",
        Reissue.POSTDATED: "reissued, because they are not valid yet by this machine's clock",
        Reissue.EXPIRY: f"renewed, less than {settings.cert_renew_days} days before they expire",
    }[certificate.reissue]
