"""The resources that issue a client's certificate, and keep all its previous serial numbers."""

from collections.abc import Sequence

import pulumi
from pulumi_command import local

from etcd_component.model import Client as Model
from etcd_component.model import resource_names, resource_types
from etcd_component.plan.pki.types import CertificatePlan
from etcd_component.resources.engine import ordering
from etcd_component.resources.steps.pki import Identity, Pki, Revoked


class ClientCertificates(pulumi.ComponentResource):
    """The component that holds the certificates of a declared client.

    etcd revokes by serial number, and a renewed certificate gets a new number while the previous
    certificate is still valid. So the serial numbers of all generations (values of
    `cert_generation`) are kept while the client is declared. When the client is removed,
    `plan.pki.revocations` takes them over.
    """

    revoked: pulumi.Output[list[Revoked]]
    """Every certificate of the client's revoked generations."""

    def __init__(self, args: Model, plan: CertificatePlan, opts: pulumi.ResourceOptions) -> None:
        """Register the serial numbers of all generations except the current one."""
        super().__init__(resource_types.CLIENT, plan.name, None, opts)
        self._model, self._plan = args, plan
        frozen = pulumi.ResourceOptions(parent=self, ignore_changes=["*"])
        former = {
            generation: local.Command(self._serials(generation), opts=frozen)
            for generation in plan.other_generations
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
        identity = pki.issue(self._plan, ordering.after(after, pulumi.ResourceOptions(parent=self)))
        # Wait for the certificate without depending on it. With a dependency, a destroy would
        # delete the list of serial numbers early, although the nodes may still refuse the destroy.
        current = ordering.without_dependencies(identity.serial)
        # Each run appends the current serial number to the Command's output, which thus lists all
        # of them. A serial number is hex, so it needs no shell quoting.
        local.Command(
            self._serials(self._model.cert_generation),
            create=current.apply(lambda serial: f"echo {serial}"),
            # The provider sets PULUMI_COMMAND_STDOUT to the previous output from the state.
            update=current.apply(lambda serial: f'echo "$PULUMI_COMMAND_STDOUT" {serial}'),
            opts=ordering.after([identity.resource], pulumi.ResourceOptions(parent=self)),
        )
        return identity

    def _serials(self, generation: int) -> str:
        return resource_names.client_serials(self._plan.name, generation)
