"""The test of whether a member, as observed on its node, needs no restart in this update."""

import hashlib

from etcd_component.plan.types import ClusterPlan, MemberPlan
from etcd_component.shared.protocol.facts import Facts


def is_up_to_date(plan: ClusterPlan, member: MemberPlan, facts: Facts) -> bool:
    """Return whether a member already runs with what the update installs.

    A new token key counts as a change, because it restarts the member.
    """
    previous, cluster = plan.previous, plan.cluster
    bundle, key = plan.pki.trust.bundle, plan.pki.token_key.public_key
    if bundle is None or key is None or facts.unit != "active":
        return False
    if previous.instance(member.name).pki.get("token.pub", key).strip() != key.strip():
        return False
    return facts.runs_the_files and (facts.version, facts.settings, facts.unit_file, facts.ca) == (
        cluster.settings.version,
        *member.files,
        hashlib.sha256(bundle.encode()).hexdigest(),
    )
