"""The resources that record and finish an adoption, which takes over a running cluster.

A guard is the step that makes a node refuse its uninstall.
"""

from collections.abc import Mapping, Sequence
from dataclasses import asdict

import pulumi

from etcd_component.advice.text import Text, render
from etcd_component.resources.engine import ordering
from etcd_component.resources.engine.transport import StepCommand
from etcd_component.resources.messages import display
from etcd_component.resources.steps.context import ClusterContext
from etcd_component.resources.steps.instance import Instance


def record(context: ClusterContext, opts: pulumi.ResourceOptions) -> list[pulumi.Resource]:
    """Record what the inspection of the running cluster has found.

    This must happen before any node is claimed for this stack. Raises RunError if the checks before
    the update have not completed the model with that inspection, because an incomplete model would
    turn authentication on.
    """
    adoption, cluster = context.plan.adoption, context.cluster
    if adoption is None:
        return []
    capabilities = context.capabilities
    needs_review = capabilities.has_machines and (adoption.has_begun or not capabilities.is_preview)
    if cluster.settings.adoption is None and needs_review:
        raise display.run_error(
            f"cluster {cluster.name} cannot be adopted before its nodes are inspected. Fix: create"
            " the components from the unchanged models of `ReviewedStack`, which inspects them"
        )
    value: pulumi.Input[object] = asdict(adoption.found)
    if pulumi.runtime.is_dry_run() and not adoption.found.version:
        value = pulumi.Output.from_input(pulumi.UNKNOWN)
    # Store root's password before this record. Once the record exists, later runs no longer read
    # the password from a node.
    opts = ordering.after([context.root.stash], opts)
    return [context.remember("adopted", value, opts, permanent=not adoption.is_corrected)]


def record_authentication(
    context: ClusterContext, enabled: pulumi.Resource, opts: pulumi.ResourceOptions
) -> list[pulumi.Resource]:
    """Record that authentication was enabled on a cluster that was adopted without it."""
    adoption = context.plan.adoption
    if adoption is None or not adoption.enables_auth:
        return []
    return [context.remember("authenticated", "done", ordering.after([enabled], opts))]


def guard_order(
    context: ClusterContext, guards: Sequence[pulumi.Resource]
) -> pulumi.ResourceOptions:
    """Return the options of an instance's guard.

    `guards` are the guards of the earlier instances.
    """
    adoption = context.plan.adoption
    if adoption and adoption.is_pending:
        # Deleting a guard returns its member to the tool that managed it before, which restarts the
        # member. Chain the guards, so that they are deleted one at a time.
        return pulumi.ResourceOptions(depends_on=list(guards))
    if not (adoption and adoption.orders_guards):
        return pulumi.ResourceOptions()
    # The state may still record the chain from the adoption, so keep registering the guards in that
    # order. With `--target`, the engine fails if a resource is registered before its recorded
    # dependency.
    return ordering.after(guards)


def finish(
    context: ClusterContext,
    instances: Mapping[str, Instance],
    done: Sequence[pulumi.Resource],
    opts: pulumi.ResourceOptions,
) -> list[pulumi.Resource]:
    """Record the adoption as finished once `done` has succeeded, and then notify the nodes.

    A notified node deletes its data in a destroy, so no node may be notified before the state has
    the record.
    """
    adoption, cluster = context.plan.adoption, context.cluster
    if adoption is None:
        return []
    after = ordering.after(done if adoption.is_pending else [], opts)
    finished = context.remember("adoption-finished", "done", after)
    told: list[StepCommand] = []
    for instance in instances.values():
        steps, model = instance.steps, instance.steps.model
        if model.name in adoption.notified:
            frozen = steps.depending_on([instance.claimed], ignore_changes=["*"])
            told.append(steps.machine.run(steps.name("adopted"), create=None, opts=frozen))
        elif model.name in adoption.found.members and not model.lost:
            after = ordering.after([*done, finished], steps.depending_on([instance.claimed]))
            told.append(steps.run("adopted", opts=after))
    if adoption.is_pending and not pulumi.runtime.is_dry_run():
        text = Text(
            "Cluster {name} is adopted. `{etcd_adopt}` is no longer needed.", name=cluster.name
        )
        if cluster.settings.keeps_certificates:
            text += " Members can join and renew their certificates only after a CA rotation."
        shown = render(text, cluster.terms)
        pulumi.Output.all(*(each.stdout for each in told)).apply(lambda _: display.summary(shown))
    return [finished, *told]
