"""A client's certificates: the current one, and the serial numbers of all that were issued."""

from collections.abc import Sequence

import pulumi
from pulumi_command import local

from etcd_component.model import Client as Model
from etcd_component.model import resource_names, resource_types
from etcd_component.resources import ordering
from etcd_component.resources.pki import Identity, Pki, Revoked


class Client(pulumi.ComponentResource):
    """A declared client's certificates.

    etcd revokes by serial number, and a renewed certificate gets another one while the former is
    still valid. So the serial numbers of all generations are kept while the client is declared.
    """

    revoked: pulumi.Output[list[Revoked]]
    """Every certificate of the client's revoked generations."""

    def __init__(self, name: str, args: Model, opts: pulumi.ResourceOptions | None = None) -> None:
        """`name` is `CLUSTER:CLIENT`: names of clusters and clients have no colon."""
        super().__init__(resource_types.CLIENT, name, None, opts)
        self._model = args
        self._prefix = name
        frozen = pulumi.ResourceOptions(parent=self, ignore_changes=["*"])
        former = {
            generation: local.Command(self._serials(generation), opts=frozen)
            for generation in range(1, args.cert_generation)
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
            generation=self._model.cert_generation,
            is_login=self._model.login == "certificate",
        )
        # Its output collects the serial number of each run, which is hex and so safe in a shell.
        local.Command(
            self._serials(self._model.cert_generation),
            create=identity.serial.apply(lambda serial: f"echo {serial}"),
            # The provider passes the output in the state.
            update=identity.serial.apply(lambda serial: f'echo "$PULUMI_COMMAND_STDOUT" {serial}'),
            opts=pulumi.ResourceOptions(parent=self),
        )
        return identity

    def _serials(self, generation: int) -> str:
        return resource_names.client_serials(self._prefix, generation)
