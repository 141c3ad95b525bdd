"""A client's certificates: the current one, and the serial numbers of all that were issued."""

from collections.abc import Sequence

import pulumi
from pulumi_command import local

from etcd_component.model import Client as Model
from etcd_component.model import Cluster, resource_names, resource_types
from etcd_component.plan import revocations
from etcd_component.resources import ordering
from etcd_component.resources.pki import Identity, Pki, Revoked
from etcd_component.state.records.cluster import ClusterRecord


class Client(pulumi.ComponentResource):
    """A declared client's certificates.

    etcd revokes by serial number, and a renewed certificate gets another one while the former is
    still valid. So the serial numbers of all generations are kept while the client is declared.
    When it is removed, `plan.revocations` takes them over.
    """

    revoked: pulumi.Output[list[Revoked]]
    """Every certificate of the client's revoked generations."""

    def __init__(
        self, args: Model, cluster: Cluster, previous: ClusterRecord, opts: pulumi.ResourceOptions
    ) -> None:
        """Register the serial numbers of all generations but the current one."""
        name = resource_names.client(cluster.name, args.name)
        super().__init__(resource_types.CLIENT, name, None, opts)
        self._model = args
        self._prefix = name
        self._key_name = revocations.key_name(previous, cluster, args)
        # Higher ones too: the certificates of a generation stay valid if its edit is undone.
        recorded = previous.pki.issued(args.name).generations
        others = {*range(1, args.cert_generation), *recorded} - {args.cert_generation}
        frozen = pulumi.ResourceOptions(parent=self, ignore_changes=["*"])
        former = {
            generation: local.Command(self._serials(generation), opts=frozen)
            for generation in sorted(others)
        }
        self.revoked = pulumi.Output.all(
            *(pulumi.Output.unsecret(former[each].stdout) for each in args.revoked)
        ).apply(
            lambda lists: [
                Revoked(f"{args.name}:{generation}", serial)
                for generation, serials in zip(args.revoked, lists, strict=True)
                for serial in dict.fromkeys((serials or "").split())
            ]
        )

    def certify(self, pki: Pki, after: Sequence[pulumi.Resource]) -> Identity:
        """Issue or renew the current certificate, once all in `after` are done."""
        identity = pki.issue(
            self._prefix,
            ordering.after(after, pulumi.ResourceOptions(parent=self)),
            common_name=self._model.user.name,
            key_name=self._key_name,
            is_login=self._model.login == "certificate",
        )
        # As a dependent of the certificate, this record would be deleted early in a destroy, which
        # the nodes may still refuse.
        current = ordering.awaited(identity.serial)
        # Its output collects the serial number of each run, which is hex and so safe in a shell.
        local.Command(
            self._serials(self._model.cert_generation),
            create=current.apply(lambda serial: f"echo {serial}"),
            # The provider passes the output in the state.
            update=current.apply(lambda serial: f'echo "$PULUMI_COMMAND_STDOUT" {serial}'),
            opts=ordering.after([identity.resource], pulumi.ResourceOptions(parent=self)),
        )
        return identity

    def _serials(self, generation: int) -> str:
        return resource_names.client_serials(self._prefix, generation)
