"""The CAs and the token key that the members trust after an update."""

from collections.abc import Mapping

from etcd_component.model import EXTERNAL, Authority, Cluster, Settings, resource_names
from etcd_component.plan.pki import validity
from etcd_component.plan.pki.ca_renewal import declared_pem, is_renewal
from etcd_component.plan.pki.types import GeneratedCa, TokenKeyPlan, TrustPlan
from etcd_component.shared.pki.certificates import are_for_logins, is_out_of_date
from etcd_component.state.records.cluster import ClusterRecord
from etcd_component.state.records.pki import PkiRecord


def build_plan(previous: ClusterRecord, settings: Settings, now: float) -> TrustPlan:
    """Decide which CAs are created, renewed and removed, and whether another one signs."""
    pki, generated = previous.pki, _plan_generated_cas(previous, settings, now)
    outdated = {each.number for each in generated if each.is_renewed}
    pems = {
        each: "" if each in outdated else declared_pem(pki, settings, each)
        for each in settings.authorities
    }
    bundle = _bundle(pems)
    renewed, added, removed = _changes(pki, settings, pems)
    # Compare the whole text too, because the file of an external CA may gain a certificate after
    # its first one.
    has_other_text = pki.bundle and bundle not in {None, pki.bundle}
    signing = pems[settings.signer], pems[settings.issuer]
    return TrustPlan(
        pems=pems,
        bundle=bundle,
        generated=generated,
        for_logins=frozenset(
            each for each in (*pems, *outdated) if _is_for_logins(pki, settings, each)
        ),
        renewed=tuple(renewed),
        added=tuple(added),
        removed=tuple(removed),
        changes_bundle=bool(renewed or added or removed or has_other_text),
        changes_signer=any(
            pem not in signing and not any(is_renewal(pem, new) for new in signing)
            for pem in pki.signers
        ),
    )


def plan_token_key(pki: PkiRecord, cluster: Cluster) -> TokenKeyPlan:
    """Decide which key signs auth tokens."""
    if cluster.settings.auth_token != "jwt":  # noqa: S105 - the name of a kind
        return TokenKeyPlan("", "", is_replaced=False)
    name = resource_names.token_key(cluster.name, cluster.settings.auth_token_generation)
    public_key = pki.public_keys.get(name) or None
    had_key = resource_names.token_generation(cluster.name, pki.public_keys) > 0
    return TokenKeyPlan(name, public_key, is_replaced=had_key and public_key is None)


def _plan_generated_cas(
    previous: ClusterRecord, settings: Settings, now: float
) -> tuple[GeneratedCa, ...]:
    pki = previous.pki
    outdated = [number for number, ca in pki.generated_cas.items() if is_out_of_date(ca.pem, now)]
    numbers = [each for each in settings.authorities if isinstance(each, int)]
    if previous.protected:
        # The engine deletes nothing that was protected when the update began. So an expired CA
        # that is no longer trusted stays for one more update, which unprotects it.
        numbers += outdated
    return tuple(
        GeneratedCa(
            each, validity.build_plan(pki.ca(each), settings.ca_days, now), each in outdated
        )
        for each in dict.fromkeys(numbers)
    )


def _bundle(pems: Mapping[Authority, str]) -> str | None:
    if not all(pems.values()):
        return None
    return "".join(pem.removesuffix("\n") + "\n" for pem in pems.values())


def _is_for_logins(pki: PkiRecord, settings: Settings, authority: Authority) -> bool:
    """Return whether a CA is made for logins by certificate.

    Only a new CA follows `etcd_cert_logins`. An existing CA stays as it was made.
    """
    pem = declared_pem(pki, settings, authority)
    return are_for_logins(pem) if pem or authority == EXTERNAL else bool(settings.cert_logins)


def _changes(
    pki: PkiRecord, settings: Settings, pems: Mapping[Authority, str]
) -> tuple[list[Authority], list[Authority], list[Authority]]:
    """Return the CAs that the update renews, those that it adds, and those that it removes."""
    before: dict[str, Authority] = {str(number): number for number in pki.generated_cas}
    for label in pki.signing.union(*pki.trusted):
        if label.startswith(EXTERNAL):
            before[label] = EXTERNAL
    after = {settings.label_of(each): each for each in pems}
    renewed = [each for label, each in after.items() if label in before and not pems[each]]
    added = [each for label, each in after.items() if label not in before]
    removed = [each for label, each in before.items() if label not in after]
    has_other_external = EXTERNAL in added and EXTERNAL in removed
    if has_other_external and any(is_renewal(pem, pems[EXTERNAL]) for pem in pki.signers):
        added.remove(EXTERNAL)
        removed.remove(EXTERNAL)
        renewed.append(EXTERNAL)
    return renewed, added, removed
