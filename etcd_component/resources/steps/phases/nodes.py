"""The phase that checks the nodes and installs etcd's files, but does not start etcd."""

import hashlib
from collections.abc import Mapping, Sequence
from dataclasses import dataclass

import pulumi

from etcd_component.resources.engine import ordering
from etcd_component.resources.guards.trust_change import TrustGuard
from etcd_component.resources.steps import adoption
from etcd_component.resources.steps.context import ClusterContext
from etcd_component.resources.steps.instance import Instance, Sources, member


@dataclass(frozen=True, slots=True)
class PreparedNodes:
    """The resources that prepare a cluster's nodes."""

    instances: Mapping[str, Instance]
    """The instances by name, in the model's order."""
    removals: Sequence[pulumi.Resource]
    """The steps that remove members which were added to the cluster and never started."""
    bootstrap: pulumi.Stash
    """The record of the cluster token and the founding members."""

    @property
    def certificate_steps(self) -> list[pulumi.Resource]:
        """The steps that install the members' certificates."""
        return [instance.certified for instance in self.instances.values()]


def prepare_nodes(context: ClusterContext, sources: Mapping[str, Sources]) -> PreparedNodes:
    """Prepare all nodes, and remove the members that never started, which would block a join."""
    cluster, child = context.cluster, context.child_options
    retained = child.merge(pulumi.ResourceOptions(retain_on_delete=True))
    unjoined = {each.name: each for each in context.plan.unjoined_removals}
    instances: dict[str, Instance] = {}
    removals: list[pulumi.Resource] = []
    adoption_record = adoption.record(context, child)
    trust = TrustGuard(context, restarts=False)
    # Register the instances that never joined last, because another instance must remove their
    # members before their nodes are uninstalled.
    for model in sorted(cluster.instances, key=lambda model: model.name in unjoined):
        name, after, earlier = model.name, [*adoption_record], list(instances.values())
        if name in unjoined:
            removals.append(member.remove(instances, unjoined[name], "former"))
            after.append(removals[-1])
        instances[name] = Instance(
            context.plan.members[name],
            context,
            sources.get(name, Sources()),
            after,
            retained if model.lost else child,
            guard_order=adoption.guard_order(context, [each.guard for each in earlier]),
            certificate_order=trust.check_before(name, [each.certified for each in earlier]),
            backups=[step for each in earlier for step in each.backed_up],
        )
    undeclared = sorted(unjoined.keys() - instances.keys())
    removals += [member.remove(instances, unjoined[name], "former") for name in undeclared]
    in_order = {model.name: instances[model.name] for model in cluster.instances}
    bootstrap = _record_bootstrap(context, [each.claimed for each in in_order.values()])
    return PreparedNodes(in_order, removals, bootstrap)


def _record_bootstrap(
    context: ClusterContext, preflights: Sequence[pulumi.Resource]
) -> pulumi.Stash:
    """Record the cluster token and the founding members permanently.

    The record waits for the `preflights`, so that a wrong address is found before it is recorded.
    """
    cluster, is_corrected = context.cluster, context.plan.bootstrap.is_corrected
    own_options = ordering.after(
        preflights,
        pulumi.ResourceOptions(
            # Depend on the owner, the Stash with the stack's ID. All nodes depend on it too, so it
            # is deleted only with the whole cluster.
            depends_on=[context.owner_record],
            # A correction replaces the record, and Pulumi does not replace a protected resource.
            protect=False if is_corrected else None,
            # Delete the record before its replacement, except in a correction. Otherwise
            # `--replace` would make all members leave, and join again.
            delete_before_replace=not is_corrected,
        ),
    )
    # Each bootstrap has its own token, so that etcd rejects the members of an earlier one.
    token = pulumi.Output.format("{} {}", context.owner, context.now).apply(
        lambda text: f"{cluster.name}-{hashlib.sha256(text.encode()).hexdigest()[:8]}"
    )
    record = [ordering.without_dependencies(token), *cluster.founders]
    opts = context.protected_options.merge(own_options)
    return context.remember("bootstrap", record, opts, permanent=not is_corrected)
