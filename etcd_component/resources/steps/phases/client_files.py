"""The phase that delivers credentials and configuration to the servers that run etcd's clients."""

from collections.abc import Mapping, Sequence
from functools import partial
from typing import Any

import pulumi

from etcd_component.model import Cluster
from etcd_component.render.client_files import ClientBundle
from etcd_component.resources.delivery.after_steps import Deliveries
from etcd_component.resources.messages import primaries
from etcd_component.resources.steps import disconnects
from etcd_component.resources.steps.context import ClusterContext
from etcd_component.resources.steps.phases.credentials import IssuedCertificates
from etcd_component.resources.steps.phases.users import RolesAndUsers
from etcd_component.resources.steps.servers import Servers


def deliver_to_clients(
    context: ClusterContext,
    servers: Servers,
    certificates: IssuedCertificates,
    users: RolesAndUsers,
    leader_transfer: pulumi.Input[Any],
    after: Sequence[pulumi.Resource],
) -> tuple[Deliveries, pulumi.Output[Any]]:
    """Deliver the clients' files, disconnect removed access, and report on PostgreSQL's primaries.

    Return the delivery, and the record of the disconnects for the state.
    """
    passwords = users.declared.passwords
    bundles = partial(client_bundles, context.cluster, certificates, users, passwords)
    credentials = admin_credentials(context, certificates)
    deliveries = Deliveries(
        context, after, servers.await_deliveries, bundles, passwords, credentials
    )
    delivered = pulumi.Output.all(deliveries.done, leader_transfer)
    disconnected = disconnects.schedule(context, after, delivered, lambda: deliveries.has_released)
    finished = pulumi.Output.all(delivered, disconnected)
    primaries.report(context.plan, context.patroni, after, finished, *credentials)
    return deliveries, disconnected


def admin_credentials(
    context: ClusterContext, certificates: IssuedCertificates
) -> tuple[pulumi.Output[str], ...]:
    """Return the CAs, a certificate, its key and root's password, as they are after the steps."""
    admin = certificates.admin
    return certificates.ca_cert, admin.certificate, admin.key, context.root.password


def client_bundles(
    cluster: Cluster,
    certificates: IssuedCertificates,
    users: RolesAndUsers,
    passwords: Mapping[str, pulumi.Output[str]],
) -> pulumi.Output[dict[str, ClientBundle]]:
    """Return each client's files by name, as a secret that resolves once the client can log in."""
    declared = cluster.settings.clients
    no_password = users.users_exist.apply(lambda _: "")
    credentials = [
        pulumi.Output.all(
            passwords.get(client.name, no_password),
            certificates.ca_cert,
            certificates.clients[client.name].certificate,
            certificates.clients[client.name].key,
        )
        for client in declared
    ]
    return pulumi.Output.secret(
        pulumi.Output.all(*credentials).apply(
            lambda known: {
                client.name: ClientBundle.for_client(client, cluster, *values)
                for client, values in zip(declared, known, strict=True)
            }
        )
    )
