"""The phases that create a cluster's CAs, root's password and the clients' certificates."""

from collections.abc import Sequence
from dataclasses import dataclass

import pulumi

from etcd_component.model import resource_names
from etcd_component.plan.patroni.types import DepartureKind
from etcd_component.plan.types import ClusterPlan
from etcd_component.resources.engine import clock, ordering, random_values, transport
from etcd_component.resources.engine.capabilities import Capabilities
from etcd_component.resources.guards.known_members import wait_before
from etcd_component.resources.review.result import PatroniBaseline
from etcd_component.resources.steps.client_certificates import ClientCertificates
from etcd_component.resources.steps.commands import persist_value
from etcd_component.resources.steps.context import ClusterContext
from etcd_component.resources.steps.phases.nodes import PreparedNodes
from etcd_component.resources.steps.pki import Identity, Pki
from etcd_component.resources.steps.root_password import root_credentials


@dataclass(frozen=True, slots=True)
class IssuedCertificates:
    """The certificates and keys of a cluster's clients."""

    ca_cert: pulumi.Output[str]
    """The trusted CAs as PEM text. It resolves once all nodes have their certificates."""
    admin: Identity
    monitoring: Identity
    clients: dict[str, Identity]
    """The identities of the declared clients, by name."""
    member_steps: Sequence[pulumi.Resource]
    """The steps that install the members' certificates, which all others wait for."""

    @property
    def built_in_steps(self) -> list[pulumi.Resource]:
        """The resources that issue the certificates for the administrator and for monitoring."""
        return [self.admin.resource, self.monitoring.resource]

    @property
    def steps(self) -> list[pulumi.Resource]:
        """The resources that finish when the members and all clients have their certificates."""
        declared = [each.resource for each in self.clients.values()]
        return [*self.member_steps, *self.built_in_steps, *declared]


def create_credentials(
    parent: pulumi.Resource,
    plan: ClusterPlan,
    capabilities: Capabilities,
    patroni: PatroniBaseline | None,
    *,
    is_retained: bool,
) -> ClusterContext:
    """Register the CAs, the stack's ID and root's password. Return the later phases' context."""
    cluster = plan.cluster
    # Do not inherit `protect`, which would also forbid renewals and the removal of users.
    child = pulumi.ResourceOptions(parent=parent, protect=False)
    protected = pulumi.ResourceOptions(parent=parent, protect=bool(cluster.settings.safeguard))
    format_record = transport.record_format(parent, cluster.name, cluster.transport)
    # The clients come before the CAs, whose revocation list needs their serial numbers.
    clients = {
        client.name: ClientCertificates(client, plan.pki.certificates.clients[client.name], child)
        for client in cluster.settings.clients
    }
    revoked = [client.revoked for client in clients.values()]
    pki = Pki(cluster, plan.pki, plan.delivery, plan.disconnects, revoked, protected)
    # If a member gets a new endpoint, its new certificate is not valid for its previous address. So
    # wait until Patroni knows another member before any step runs, and not only before the restart.
    patroni_wait = wait_before(plan, patroni, DepartureKind.NEW_ENDPOINT)
    reading, now = clock.read(plan, protected.merge(patroni_wait))
    # Register the clock, the owner and root's password in this order in all updates, although only
    # some updates record a dependency between them. With `--target`, the engine fails if a resource
    # is registered before its recorded dependency.
    owner = random_values.stash(
        resource_names.record(cluster.name, "owner"),
        random_values.identifier,
        ordering.after([reading], protected),
    )
    root = root_credentials(cluster, plan.access.root, owner.output, ordering.after([owner], child))
    return ClusterContext(
        plan=plan,
        capabilities=capabilities,
        patroni=patroni,
        pki=pki,
        clients=clients,
        owner_record=owner,
        root=root,
        now=now,
        child_options=child,
        protected_options=protected,
        is_retained=is_retained,
        format_record=format_record,
    )


def issue_client_certificates(context: ClusterContext, nodes: PreparedNodes) -> IssuedCertificates:
    """Issue the clients' certificates once the members' certificates are installed.

    A node refuses certificates that would cut members off. Waiting for the nodes ensures that
    clients get no such certificates either.
    """
    pki, planned = context.pki, context.plan.pki.certificates
    after = nodes.certificate_steps
    opts = ordering.after(after, context.child_options)
    installed = pulumi.Output.all(pki.bundle, *(resource.urn for resource in after))
    return IssuedCertificates(
        ca_cert=installed.apply(lambda known: known[0]),
        admin=pki.issue(planned.admin, opts),
        monitoring=pki.issue(planned.monitoring, opts),
        clients={name: client.certify(pki, after) for name, client in context.clients.items()},
        member_steps=after,
    )


def record_ca_rotation(
    context: ClusterContext,
    certificates: IssuedCertificates,
    rollouts: Sequence[pulumi.Resource],
) -> list[pulumi.Resource]:
    """Record the stage of a CA rotation that this update completes, for `plan.pki.ca_rotation`.

    `rollouts` are the resources that finish when every member runs with the trusted CAs.
    """
    name, rotation = context.cluster.name, context.plan.pki.rotation
    records: dict[str, Sequence[pulumi.Resource]] = {}
    if rotation.is_certified:
        records[resource_names.record(name, "certified")] = [*certificates.steps, *rollouts]
    if rotation.signer:
        records[resource_names.ca_step(name, [rotation.signer], "signs")] = certificates.steps
    if rotation.trusted:
        records[resource_names.ca_step(name, rotation.trusted, "trusted")] = rollouts
    return [
        persist_value(record, "done", opts=ordering.after(after, context.child_options))
        for record, after in records.items()
    ]
