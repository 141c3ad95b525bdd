"""The component of one instance, and its steps.

A step is a Command that runs a subcommand of the agent, our program on the node. `Instance`
registers the steps of the modules `node` and `files`, which prepare the machine. `phases.members`
then adds the steps of the module `member`, which join and restart etcd.
"""

from collections.abc import Sequence
from dataclasses import dataclass

import pulumi

from etcd_component.model import resource_types
from etcd_component.plan.types import MemberPlan
from etcd_component.resources.steps.context import ClusterContext
from etcd_component.resources.steps.instance import files, node, services
from etcd_component.resources.steps.instance.steps import Steps
from etcd_component.shared.machine.node_services import Moment


@dataclass(frozen=True, slots=True)
class Sources:
    """The resources, such as a virtual machine, whose Outputs are an instance's arguments."""

    resources: Sequence[pulumi.Resource] = ()
    address_is_output: bool = False


class Instance(pulumi.ComponentResource):
    """An etcd member as a component. The member joins at creation, and leaves at deletion."""

    claimed: pulumi.Resource
    """The step that runs the node's preflight, and reserves the node for this stack.

    Nothing changes on the node before this step.
    """
    certified: pulumi.Resource
    """The step that ends when certificate, key and CA bundle are installed."""
    installed: Sequence[pulumi.Resource]
    """The steps that end when the node has all that etcd needs to start."""

    def __init__(
        self,
        plan: MemberPlan,
        context: ClusterContext,
        sources: Sources,
        after: Sequence[pulumi.Resource],
        opts: pulumi.ResourceOptions,
        *,
        guard_order: pulumi.ResourceOptions,
        certificate_order: pulumi.ResourceOptions,
        backups: Sequence[pulumi.Resource],
    ) -> None:
        """Register the steps that prepare the node for etcd.

        Args:
            plan: What the update does to this instance.
            context: The context of its cluster.
            sources: The resources that its arguments come from.
            after: Further resources that must be done before the node is touched.
            opts: The options of the component.
            guard_order: Further waits for the step that guards the node against an uninstall.
            certificate_order: Further waits for the step that installs the certificate.
            backups: The backups that other voters take before this one takes its own.
        """
        model = plan.instance
        super().__init__(resource_types.INSTANCE, model.name, None, opts)
        self.steps = steps = Steps(self, plan, context)
        self.claimed = claimed = node.claim(steps, [*after, *sources.resources])
        checked = node.removal_check(steps, claimed)
        self.guard = node.guard(steps, checked, guard_order)
        self.backed_up = files.back_up_first(steps, checked, backups)
        ready = [checked, *self.backed_up]
        child = pulumi.ResourceOptions(parent=self)
        keeps_certificate = context.cluster.settings.keeps_certificates
        certificate = context.plan.pki.certificates.members[model.name]
        self.identity = None if keeps_certificate else context.pki.issue(certificate, child)
        self.certified = files.install_certificate(
            steps, self.identity, checked, steps.depending_on(ready).merge(certificate_order)
        )
        # The steps `binary` and `config` ask the other members for their versions. Those members
        # accept a moved member only once its certificate has the new address, so wait for the
        # certificate.
        admitted = [self.certified] if plan.is_moving else []
        binary = files.install_binary(steps, checked, ready, admitted)
        self.installed = [binary, self.certified, files.install_config(steps, checked, admitted)]
        # Uninstalling the node removes its services too, so skip their own delete scripts then.
        self.service_options = steps.depending_on(self.installed, deleted_with=claimed)
        services.register(steps, Moment.FILES, self.service_options)
        node.add_data_notice(steps, checked, address_is_output=sources.address_is_output)
        if model.lost:
            steps.freeze("move-start", "move")
            services.freeze(steps)
