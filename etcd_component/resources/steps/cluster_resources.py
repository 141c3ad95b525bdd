"""The resources of one cluster: the list of an update's phases, and their outputs."""

from collections.abc import Mapping, Sequence
from functools import cached_property
from typing import Any

import pulumi

from etcd_component.model import resource_types
from etcd_component.monitoring import bundle
from etcd_component.monitoring.monitored_cluster import MonitoredCluster
from etcd_component.plan.types import ClusterPlan
from etcd_component.render.desired_state import cluster_document
from etcd_component.resources.engine.capabilities import Capabilities
from etcd_component.resources.review.result import PatroniBaseline
from etcd_component.resources.steps.context import ClusterContext
from etcd_component.resources.steps.instance import Sources
from etcd_component.resources.steps.phases.client_files import (
    client_bundles,
    deliver_to_clients,
)
from etcd_component.resources.steps.phases.completion import (
    finish_restore_and_adoption,
    guard_member_removals,
    transfer_leadership,
)
from etcd_component.resources.steps.phases.credentials import (
    IssuedCertificates,
    create_credentials,
    issue_client_certificates,
    record_ca_rotation,
)
from etcd_component.resources.steps.phases.members import change_members
from etcd_component.resources.steps.phases.node_services import install_services
from etcd_component.resources.steps.phases.nodes import prepare_nodes
from etcd_component.resources.steps.phases.recovery import (
    record_fenced_machines,
    restore_if_requested,
)
from etcd_component.resources.steps.phases.users import (
    RolesAndUsers,
    create_roles_and_users,
    create_user_passwords,
)
from etcd_component.resources.steps.servers import Servers
from etcd_component.shared.machine.paths import FINAL_SNAPSHOTS


class ClusterResources:
    """The children of an `EtcdCluster`, which documents the attributes."""

    steps: Sequence[pulumi.Resource]
    """The resources that succeed in a complete update."""
    safe_to_delete: pulumi.Input[Sequence[pulumi.Resource]]
    """A `depends_on` that resolves once the leader is in its zone, and members may safely leave."""

    def __init__(
        self,
        parent: pulumi.Resource,
        plan: ClusterPlan,
        sources: Mapping[str, Sources],
        servers: Servers,
        *,
        capabilities: Capabilities,
        patroni: PatroniBaseline | None,
        is_retained: bool = False,
    ) -> None:
        """Register the plan, phase by phase. Each phase takes the results that it waits for.

        `sources` has the resources that each instance's arguments come from, by instance name. It
        is empty for a cluster from an inventory.
        """
        # 1. Prepare credentials and files. Only a member that is down may be restarted here.
        context = create_credentials(parent, plan, capabilities, patroni, is_retained=is_retained)
        record_fenced_machines(context)
        nodes = prepare_nodes(context, sources)
        passwords = create_user_passwords(context)

        # 2. Change the cluster. `change_members` joins members and does the rolling restart.
        restore_steps = restore_if_requested(context, nodes, passwords)
        certificates = issue_client_certificates(context, nodes)
        members = change_members(context, nodes, restore_steps, certificates)
        users = create_roles_and_users(context, nodes, restore_steps, members, passwords)
        service_steps = install_services(context, nodes, members, users)
        ca_records = record_ca_rotation(context, certificates, members.rollouts)

        # 3. Finish, once all changes have succeeded. A new phase adds its steps to `changes`.
        changes = [
            *nodes.removals,
            *restore_steps,
            *members.steps,
            *users.steps,
            *service_steps,
            *ca_records,
        ]
        final_steps = finish_restore_and_adoption(context, nodes, after=changes)
        steps = [*changes, *final_steps, *certificates.built_in_steps]
        leader_transfer = transfer_leadership(context, restore_steps, after=steps)

        # 4. Protect the clients. Pulumi removes members afterwards, when it deletes resources.
        self.safe_to_delete = guard_member_removals(
            context, servers, certificates, leader_transfer, after=steps
        )
        self.deliveries, self.disconnects = deliver_to_clients(
            context, servers, certificates, users, leader_transfer, after=steps
        )

        self.plan, self.model, self.servers, self.steps = plan, plan.cluster, servers, steps
        self._set_outputs(context, certificates, users)

    def _set_outputs(
        self, context: ClusterContext, certificates: IssuedCertificates, users: RolesAndUsers
    ) -> None:
        self._context, self._certificates, self._users = context, certificates, users
        self.members = self.model.member_addresses
        self.endpoints = list(self.model.endpoints)
        self.client_urls = ",".join(self.model.client_urls)
        self.ca_cert = certificates.ca_cert
        self.client = certificates.admin
        self.monitoring_client = certificates.monitoring
        self.clients = certificates.clients
        self.root_password = context.root.password
        self.passwords = {
            user: self.deliveries.accepted_password(user, password)
            for user, password in users.declared.passwords.items()
        }
        # `status` compares the cluster with this document. The Output resolves only after the roles
        # and users exist, so that a change which the update has not reached yet is not reported as
        # drift.
        self.desired = users.users_exist.apply(lambda _: cluster_document(self.model))

    def add_final_snapshot(self) -> None:
        """Register a resource whose name says whether `pulumi destroy` keeps a snapshot.

        The preview of a destroy shows only types and names. The resource does nothing: the nodes
        take the snapshot when they are uninstalled. A changed setting renames it by an alias.
        """
        cluster = self.model
        kept = f"{cluster.name}: a destroy keeps one in {FINAL_SNAPSHOTS} on each node"
        omitted = f"{cluster.name}: a destroy takes none"
        takes_one = cluster.settings.keeps_final_snapshot and not self._context.is_retained
        name, other = (kept, omitted) if takes_one else (omitted, kept)
        opts = self._context.protected_options.merge(
            pulumi.ResourceOptions(aliases=[pulumi.Alias(name=other)])
        )
        pulumi.ComponentResource(resource_types.FINAL_SNAPSHOT, name, None, opts)

    @cached_property
    def client_bundles(self) -> pulumi.Output[dict[str, Any]]:
        """Each client's credentials and configuration by name, known once it can log in."""
        bundles = client_bundles(self.model, self._certificates, self._users, self.passwords)
        return bundles.apply(lambda known: {name: each.output for name, each in known.items()})

    @cached_property
    def user_passwords(self) -> pulumi.Output[dict[str, str]]:
        """The passwords of declared users and clients, by name."""
        return pulumi.Output.secret(pulumi.Output.all(**self.passwords))

    @cached_property
    def monitored(self) -> pulumi.Output[MonitoredCluster]:
        """The targets and credentials for a monitor. The value is secret, because it has a key."""
        identity = self.monitoring_client
        return pulumi.Output.secret(
            pulumi.Output.all(self.ca_cert, identity.certificate, identity.key).apply(
                lambda known: MonitoredCluster.from_model(self.model, *known)
            )
        )

    @cached_property
    def monitoring(self) -> pulumi.Output[dict[str, Any]]:
        """Values and ready-made files for the user's own monitoring system."""
        return self.monitored.apply(bundle.output)
