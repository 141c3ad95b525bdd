"""The CAs that a cluster relies on, even in the middle of an interrupted rotation.

The state's record of the rotation changes only when a step is complete, so it misses what an
interrupted step has issued or installed. The functions here read the certificates themselves.
"""

from etcd_component.model import EXTERNAL, Authority
from etcd_component.plan.types import ClusterPlan
from etcd_component.shared.pki import certificates


def parse_label(label: str) -> Authority:
    """Return the CA with this name in the state; see `Settings.label_of`."""
    return int(label) if label.isdecimal() else EXTERNAL


def find_all(plan: ClusterPlan) -> list[Authority]:
    """Return the valid CAs that have signed a certificate which a member or a client may have.

    A node may have installed the certificate that was issued for it, although its step was
    interrupted.
    """
    previous, pki = plan.previous, plan.previous.pki
    members = [each.name for each in plan.staying]
    chains = (*pki.signers, *(pki.certificate(name).chain for name in members))
    files = (previous.instance(name).pki.get("server.crt", "") for name in members)
    signers = [*filter(None, map(certificates.first, chains))]
    installed = [*filter(None, map(certificates.first, files))]

    def has_signed(pem: str) -> bool:
        ca = certificates.first(pem)
        if ca is None or certificates.is_out_of_date(pem, plan.now):
            return False
        return any(map(ca.is_same_ca, signers)) or any(map(ca.may_have_signed, installed))

    # Only the recorded CAs are candidates, because a CA signs only after a completed step has
    # recorded it.
    recorded = map(parse_label, sorted(pki.signing.union(*pki.trusted)))
    pems = {each: pki.external_ca if each == EXTERNAL else pki.ca(each).pem for each in recorded}
    return [authority for authority, pem in pems.items() if has_signed(pem or "")]


def is_on_all_members(plan: ClusterPlan, authority: Authority) -> bool:
    """Return whether a declared CA is still in all recorded bundles of the members."""
    previous, ca = plan.previous, certificates.first(plan.pki.trust.pems[authority])
    installed = (previous.instance(each.name).pki.get("ca.crt", "") for each in plan.present)
    bundles = filter(None, map(certificates.parse, (previous.pki.bundle, *installed)))
    return ca is None or all(any(map(ca.is_same_ca, bundle)) for bundle in bundles)
