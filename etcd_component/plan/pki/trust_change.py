"""The voters at which a client's TLS handshake works now, but may fail after the update.

Each member is compared with the files that it has installed, so the result is right after a
half-done update too.
"""

from collections.abc import Sequence
from ipaddress import ip_address

from etcd_component.advice.clients import PATRONI
from etcd_component.plan.delivery import coverage
from etcd_component.plan.pki import ca_rotation, tls_options
from etcd_component.plan.pki.types import TrustChange
from etcd_component.plan.types import ClusterPlan, MemberAction, MemberPlan, Mode
from etcd_component.shared.pki import certificates


def build_plan(plan: ClusterPlan) -> TrustChange:
    """Return the voters whose TLS becomes stricter, and at which step.

    The update checks Patroni at these voters, and stops if Patroni fails. A recovery must not be
    stopped, so return no voter for it. Nor must the revert of a half-done update be stopped at a
    restart, so `at_restart` is empty then.
    """
    if plan.mode is not Mode.UPDATE or plan.may_recover_cluster:
        return TrustChange()
    voters = [each for each in plan.members_to(MemberAction.KEEP) if not each.instance.learner]
    # Skip the voters that rejoin or move, because they may need their new certificate before they
    # can serve any client.
    serving = [each for each in voters if not (each.rejoins or each.is_moving)]
    restarting = [each for each in serving if each.restarts]
    reverts = any(each.repeats_rollout and not each.restarts for each in voters)
    narrows = plan.pki.trust.removed or _may_narrow_options(plan, voters)
    return TrustChange(
        voters=tuple(each.name for each in serving),
        at_install=tuple(each.name for each in serving if _gets_stricter_files(plan, each)),
        at_restart=tuple(each.name for each in restarting if narrows and not reverts),
    )


def depends_only_on_files(plan: ClusterPlan) -> bool:
    """Return whether the right certificate and CAs are all that a client needs for the change."""
    voters = [each for each in plan.staying if each.name in plan.trust_change.voters]
    return not (_may_narrow_options(plan, voters) or any(_loses_names(plan, v) for v in voters))


def _may_narrow_options(plan: ClusterPlan, voters: Sequence[MemberPlan]) -> bool:
    # A half-done update has replaced the recorded configuration, so the former TLS options are
    # unknown. If any are declared, assume that they are narrower.
    is_unknown = tls_options.are_set(plan.cluster) and any(each.repeats_rollout for each in voters)
    return plan.settings.narrows_tls or is_unknown


def _patroni_revocations(plan: ClusterPlan) -> set[str]:
    """Return the revocation entries that may concern Patroni.

    The update tests a revocation by resetting Patroni's connections, which is not worth doing for
    other entries.
    """
    kinds = plan.previous.declared.get("clients", {})
    has_own_client = PATRONI in kinds.values()
    others = {name for name, kind in kinds.items() if has_own_client and kind != PATRONI}
    labels = (each for each in plan.pki.revocations.labels if each.partition(":")[0] not in others)
    return {each for each in labels if coverage.unprotected_serials(plan, each)}


def _gets_stricter_files(plan: ClusterPlan, member: MemberPlan) -> bool:
    """Return whether a member's new files may break a TLS connection that works now.

    They may if its revocation list grows, or if its certificate gets another CA or loses a name.
    """
    applied = plan.previous.instance(member.name)
    if applied.revoked is not None and _patroni_revocations(plan) - {*applied.revoked}:
        return True
    signer = ca_rotation.signer_label(plan.cluster)
    installed = installed_certificate(plan, member)
    if not (signer and installed):
        return False
    ca = certificates.first(plan.pki.trust.pems[plan.cluster.settings.signer])
    if ca and not ca.may_have_signed(installed):
        # The member gets a certificate of another CA. That is not stricter if the state still
        # records the declared CA as a signer: the edit then reverts a half-done change, and clients
        # already trust the declared CA.
        return signer not in plan.previous.pki.signing
    return _loses_names(plan, member)


def installed_certificate(plan: ClusterPlan, member: MemberPlan) -> certificates.Certificate | None:
    """Return the certificate that a member has before the update."""
    applied = plan.previous.instance(member.name)
    return certificates.first(applied.pki.get("server.crt") or applied.kept_certificate)


def _loses_names(plan: ClusterPlan, member: MemberPlan) -> bool:
    if plan.cluster.settings.keeps_certificates or not (
        installed := installed_certificate(plan, member)
    ):
        return False
    addresses = (str(ip_address(each)) for each in member.instance.ip_addresses)
    return bool({*installed.names} - {*map(str.lower, member.instance.dns_names), *addresses})
