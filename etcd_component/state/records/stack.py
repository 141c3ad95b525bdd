"""The record of a stack: its clusters, its monitor, and what concerns several of them."""

from collections.abc import Container, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property
from typing import Final, Self

from etcd_component.model import Instance, Login, Node, resource_names
from etcd_component.model.login import KnownMachine, Transport
from etcd_component.shared.operations.operations import Operation
from etcd_component.ssh.trust.history import History
from etcd_component.state.records.cluster import ClusterRecord
from etcd_component.state.records.instance import InstanceRecord
from etcd_component.state.records.machine import MachineRecord
from etcd_component.state.records.monitor import MonitorRecord
from etcd_component.state.records.visible_text import VisibleText


@dataclass(frozen=True, slots=True)
class ResourceRecord:
    """A resource, with the consequences of replacing or deleting it, but without its values."""

    urn: str
    kind: str
    """The resource's type."""
    tainted: bool = False
    """Whether the next update is to replace it (`pulumi state taint`)."""
    claim_of: str = ""
    """The instance or monitor that deleting this resource uninstalls, or empty."""
    membership_of: str = ""
    """The instance that deleting this resource removes from its cluster, or empty."""
    holds_serials: bool = False
    """Whether the resource records the serial numbers of a client's certificates."""
    only_holds_a_value: bool = False
    is_ca: bool = False
    """Whether the resource is the key or the certificate of a CA, other than the monitor's."""

    @property
    def name(self) -> str:
        """The logical name."""
        return resource_names.of_urn(self.urn)


@dataclass(frozen=True, slots=True)
class Deletion:
    """A resource whose deletion connects to a machine, with the login in the state."""

    name: str
    cluster: str
    """The cluster's name; empty for the monitor."""
    login: Login = field(repr=False)


@dataclass(frozen=True)
class StackRecord:
    """A stack after the last update. The record of a new stack is available and empty."""

    available: bool = True
    """False for an inventory that is loaded without a state. All other fields are empty then."""
    clusters: Mapping[str, ClusterRecord] = field(default_factory=dict)
    """The clusters by name, in the order of their names."""
    monitor: MonitorRecord = field(default_factory=MonitorRecord)
    resources: tuple[ResourceRecord, ...] = ()
    deletions: tuple[Deletion, ...] = ()
    retained: Mapping[str, Sequence[str]] = field(default_factory=dict)
    """By cluster, the resources whose deletion the program's `retain_on_delete` would skip."""
    logins: frozenset[Login] = field(default=frozenset(), repr=False)
    """The logins of all recorded Commands, as far as they can be decrypted."""
    transports: Mapping[str, frozenset[Transport]] = field(default_factory=dict)
    """The SSH transports (built-in or OpenSSH) of the steps, by cluster; "" is the monitor."""
    visible_text: VisibleText = field(default_factory=VisibleText, repr=False, compare=False)

    def cluster(self, name: str) -> ClusterRecord:
        """Return the record of a cluster, which is empty if the cluster is new."""
        return self.clusters.get(name) or ClusterRecord(name, self.available)

    def with_only(self, clusters: Container[str]) -> Self:
        """Return a copy that has only these clusters."""
        kept = {name: each for name, each in self.clusters.items() if name in clusters}
        return replace(self, clusters=kept)

    @cached_property
    def instances(self) -> Mapping[str, InstanceRecord]:
        """The instances of all clusters, by name."""
        return {
            name: each
            for cluster in self.clusters.values()
            for name, each in cluster.instances.items()
        }

    def has_sent_secrets_to(self, node: Node) -> bool:
        """Return whether the state shows that a machine has had secrets, in any role.

        The login does not matter. A claim proves nothing, because it precedes all steps with
        secrets. The address of a lost machine may belong to a new one.
        """
        is_node = node.address in self._nodes_with_secrets
        return is_node or not self._servers_with_secrets.isdisjoint(node.machine_keys)

    @cached_property
    def _nodes_with_secrets(self) -> frozenset[str]:
        """The addresses of the members and monitors that have had secrets."""
        members = (
            each.address
            for each in self.instances.values()
            if not each.lost and (each.is_member or each.binary or each.pki)
        )
        monitors = (
            resource_names.address_of_monitor(name)
            for name, each in self.monitor.machines.items()
            if not each.lost and each.files
        )
        return frozenset({*members, *monitors})

    @cached_property
    def _servers_with_secrets(self) -> frozenset[object]:
        """The `Node.machine_keys` of the clients' servers that have had secrets."""
        # An update records its servers when it starts, and delivers when it ends. So a first update
        # that has failed has delivered nothing.
        return frozenset(
            key
            for cluster in self.clusters.values()
            if cluster.members and Operation.CREATE not in cluster.under_way
            for delivery in cluster.deliveries.values()
            for server in delivery.servers
            if not server.login.obstacle
            for key in server.machine_keys
        )

    @property
    def known_machines(self) -> tuple[KnownMachine, ...]:
        """The machines whose host keys are pinned.

        Every recorded login carries the whole list, so any login serves as the source.
        """
        return next((login.known_machines for login in self.logins), ())

    @property
    def private_keys(self) -> frozenset[str]:
        """The private SSH keys in the logins of steps, of clients' servers and of bastions."""
        logins = (*self.logins, *(server.login for server in self.servers))
        hops = (hop for login in logins for hop in (login, login.bastion) if hop)
        return frozenset(hop.private_key for hop in hops if hop.private_key)

    def machine(self, name: str) -> MachineRecord:
        """Return the record of an instance's or a monitor's machine, which is empty if new."""
        return self.instances.get(name) or self.monitor.machine(name)

    def ca_key(self, certificates: str) -> str | None:
        """Return the key of a CA in the PEM text `certificates` that has signed for a cluster.

        Return None if the state has no such key.
        """
        text = "".join(certificates.split())
        for cluster in self.clusters.values():
            for each in cluster.pki.certificates.values():
                if each.ca_key and "".join(each.chain.partition("-----END")[0].split()) in text:
                    return each.ca_key
        return None

    def history(self, address: str, instance: Instance | None = None) -> History:
        """Return what the state knows for an SSH login to the machine at `address`.

        That includes its pinned host key. The machine belongs to `instance`, or to the monitor if
        that is None.
        """
        monitor = resource_names.monitor_on(address)
        name = instance.name if instance else monitor
        tenants = [each.name for each in self.instances.values() if each.address == address]
        tenants = sorted([*tenants, monitor], key=lambda tenant: tenant != name)
        has_moved = is_reinstalled = False
        if instance:
            cluster = self.cluster(instance.cluster)
            has_moved, is_reinstalled = cluster.has_moved(instance), cluster.reinstalls(instance)
            if cluster.moves(instance):
                tenants = [name]  # The address may have been another member's.
        reached = [each for each in map(self.machine, tenants) if each.was_reached]
        logins = [] if is_reinstalled else [each.pinned_login for each in reached]
        everywhere = (each.pinned_login for each in (*reached, *self.instances.values()))
        return History(
            is_complete=self.available and None not in logins,
            is_new=is_reinstalled or name not in tenants or not self.machine(name).is_claimed,
            has_moved=has_moved,
            bastions=tuple(login.bastion for login in everywhere if login and login.bastion),
        ).with_host_key_of(next((login for login in logins if login and login.host_key), None))

    @cached_property
    def servers(self) -> tuple[Node, ...]:
        """The servers that run the clients of all clusters, such as database servers."""
        deliveries = (each for one in self.clusters.values() for each in one.deliveries.values())
        return tuple(dict.fromkeys(server for each in deliveries for server in each.servers))

    def server_history(self, address: str) -> History:
        """Return the `history` of a client's server, which may be or have been a member too."""
        history = self.history(address)
        pinned = (e.login for e in self.servers if e.address == address and e.login.host_key)
        bastions = filter(None, (each.login.bastion for each in self.servers))
        history = replace(history, bastions=(*history.bastions, *bastions))
        return history if history.host_key else history.with_host_key_of(next(pinned, None))


UNAVAILABLE: Final = StackRecord(available=False)
"""The record to use where the state has not been read."""
