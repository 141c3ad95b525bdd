"""The plan for the bootstrap, and for the removal of instances that never joined."""

from dataclasses import replace

from etcd_component.model import Cluster
from etcd_component.plan.types import (
    AdoptionPlan,
    BootstrapPlan,
    Removal,
    RestorePlan,
    UnfinishedDestroy,
)
from etcd_component.state.records.cluster import ClusterRecord
from etcd_component.state.records.instance import InstanceRecord


def build_plan(
    previous: ClusterRecord,
    cluster: Cluster,
    adoption: AdoptionPlan | None,
    restore_number: int,
    destroy: UnfinishedDestroy | None,
) -> BootstrapPlan:
    """Decide whether the instances may form a cluster, and whether they have tried before."""
    # Call this the first attempt only if no member can be running. Members can run only if the
    # stack has an ID (`owner`) or adopts a cluster, because a node that has a member refuses a new
    # ID. After a failed first update the ID exists, so members may run that the state does not
    # show.
    may_run = previous.instances or previous.owner or (adoption and adoption.is_pending)
    has_other_founders = bool(previous.founders) and previous.founders != cluster.founders
    return BootstrapPlan(
        # An adopted cluster exists already, so it is never bootstrapped. Nor is one that has
        # members left after a destroy: the founders would form a second, empty cluster with the
        # same ID.
        is_allowed=not (adoption or (destroy and destroy.survivors)),
        is_first_attempt=previous.available and not (may_run or restore_number),
        is_corrected=has_other_founders and not previous.is_formed,
    )


def find_unjoined_removals(
    previous: ClusterRecord,
    cluster: Cluster,
    restore: RestorePlan | None,
    destroy: UnfinishedDestroy | None,
) -> tuple[Removal, ...]:
    """Plan the removal of instances whose join never finished, if they are moved or deleted.

    etcd may still list such an instance as a member, under its former peer URL.
    """
    recorded = previous.founders
    declared = {instance.name: instance for instance in cluster.instances}
    joined = [voter for voter in cluster.voters if voter.name in previous.members]
    if not joined or not recorded:
        return ()
    founder_urls = dict(founder.split("=", 1) for founder in recorded)
    urls = {}
    for state in previous.instances.values():
        name, model = state.name, declared.get(state.name)
        if state.is_member or (model is not None and model.lost):
            continue
        url = founder_urls.get(name)
        was_installed = state.is_claimed or destroy
        if url is None and model is not None and was_installed and state.address:
            url = replace(model, node=replace(model.node, address=state.address)).peer_url
        # Plan no removal in a restore, which drops all former members anyway.
        if url is None and model is None and not restore and _may_have_joined(state, destroy):
            url = state.declared_peer_url or None
        if url is not None and (model is None or model.peer_url != url):
            urls[name] = url
    return tuple(Removal(name, url, joined[0].name) for name, url in sorted(urls.items()))


def _may_have_joined(recorded: InstanceRecord, destroy: UnfinishedDestroy | None) -> bool:
    """Return whether an interrupted join or destroy may have left a member."""
    is_prepared = None not in (recorded.binary, recorded.revoked, recorded.config)
    return not recorded.lost and (is_prepared or destroy is not None)
