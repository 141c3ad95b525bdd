"""The cluster model: Cluster and Instance, with the names and URLs derived from them.

`inventory` has validated every value.
"""

from dataclasses import dataclass, field

from etcd_component.advice.terms import Terms
from etcd_component.etcd_api import hidden_urls
from etcd_component.etcd_api.quorum import quorum
from etcd_component.model.etcd_keys import etcd_key
from etcd_component.model.login import Transport
from etcd_component.model.node import Node, is_ip_address
from etcd_component.model.rbac import Role, User
from etcd_component.model.settings import Settings

_WILDCARDS = frozenset({"0.0.0.0", "[::]"})  # noqa: S104
"""The addresses that mean all addresses. In Go, each covers both IPv4 and IPv6."""


@dataclass(frozen=True, slots=True)
class Instance:
    """One etcd process on one node."""

    cluster: str
    """The name of the cluster."""
    seq: int
    """The number of the instance, unique in its cluster."""
    node: Node
    learner: bool = False
    """Whether the member stays a learner, without a vote."""
    data_dir: str = field(default="/data/etcd", metadata=etcd_key("data-dir"))
    client_port: int = 2379
    peer_port: int = 2380
    rejoin: int = 0
    """Counter: a higher value removes a member that lost its data, and joins it again."""
    repair: int = 0
    """Counter: a higher value reverts manual changes on the node."""
    lost: bool = False
    """The machine will never come back: its member is removed, and nothing connects to it."""
    arch: str = "amd64"
    """Architecture of the node; used only for `install: upload`."""
    exporter_port: int = 0
    """Port of the node metrics (certificate expiry, drift, disk, clock); 0: closed."""
    textfile_dir: str | None = None
    """Directory for the same metrics as a file of node_exporter's textfile collector."""
    cert_names: tuple[str, ...] = ()
    """Further DNS names and IP addresses for the member's certificate, in canonical form."""
    listen_address: str | None = None
    """A further IP address on which clients are served; 0.0.0.0 for all addresses.

    If the node's address is a DNS name, both ports bind to this address instead of 0.0.0.0.
    """
    is_absent: bool = False
    """Whether the checks before this update found the machine down, so the update skips it.

    Unlike a lost instance, an absent instance stays a member.
    """
    zone: str | None = None
    """The machine's failure domain, such as an availability zone."""
    keeps_preference: bool = False
    """Whether the update leaves the node's outdated list of preferred leaders as it is.

    The list names the members in `etcd_leader_zone`. It cannot be rewritten while the machine is
    down.
    """

    @property
    def name(self) -> str:
        """`{cluster}-{seq}`."""
        return f"{self.cluster}-{self.seq}"

    @property
    def peer_url(self) -> str:
        """The advertised peer URL, recorded in etcd's member list."""
        return f"https://{self.node.url_host}:{self.peer_port}"

    @property
    def client_url(self) -> str:
        """The advertised client URL."""
        return f"https://{self.node.url_host}:{self.client_port}"

    @property
    def endpoint(self) -> str:
        """The client address as `host:port`."""
        return f"{self.node.url_host}:{self.client_port}"

    @property
    def listen_host(self) -> str:
        """The address that the peer port binds to, for a URL."""
        return self.client_listen_hosts[0]

    @property
    def client_listen_hosts(self) -> tuple[str, ...]:
        """The addresses that the client port binds to, for URLs.

        They always cover 127.0.0.1. This project's program on the node (the agent) needs that
        address, for example for a member behind NAT.
        """
        hosts = [self.node.listen_host] if self.node.is_ip or not self.listen_address else []
        if address := self.listen_address:
            hosts.append(f"[{address}]" if ":" in address else address)
        wildcards = [host for host in hosts if host in _WILDCARDS]
        return tuple(wildcards or dict.fromkeys([*hosts, "127.0.0.1"]))

    @property
    def exporter(self) -> str | None:
        """The address of the node metrics as `host:port`; None if the port is closed."""
        return f"{self.node.url_host}:{self.exporter_port}" if self.exporter_port else None

    @property
    def ports(self) -> dict[str, int]:
        """The open ports by the parameter that sets each."""
        ports = {
            "etcd_port": self.client_port,
            "etcd_peer_port": self.peer_port,
            "etcd_exporter_port": self.exporter_port,
        }
        return {parameter: port for parameter, port in ports.items() if port}

    @property
    def dns_names(self) -> tuple[str, ...]:
        """The certificate's DNS names, sorted, because a changed order would issue a new one."""
        names = {name for name in (self.node.address, *self.cert_names) if not is_ip_address(name)}
        return tuple(sorted({self.name, self.cluster, "localhost"} | names))

    @property
    def ip_addresses(self) -> tuple[str, ...]:
        """IP addresses of its certificate, sorted."""
        addresses = set(filter(is_ip_address, (self.node.address, *self.cert_names)))
        return tuple(sorted({"127.0.0.1", "::1"} | addresses))


@dataclass(frozen=True, slots=True)
class Cluster:
    """The validated declaration of an etcd cluster, as `load` returns it."""

    name: str
    instances: tuple[Instance, ...]
    """All instances, including lost ones, sorted by `seq`."""
    settings: Settings
    terms: Terms = field(default=Terms.INVENTORY, compare=False)
    """Whether messages name inventory parameters or a program's arguments."""

    @property
    def present(self) -> tuple[Instance, ...]:
        """The instances that are not lost."""
        return tuple(instance for instance in self.instances if not instance.lost)

    @property
    def transport(self) -> Transport:
        """The SSH client for the nodes. Lost instances are ignored, as they have no login."""
        return next((each.node.login.transport for each in self.present), Transport.BUILTIN)

    @property
    def voters(self) -> tuple[Instance, ...]:
        """The voting members: no learners, no lost instances."""
        return tuple(instance for instance in self.present if not instance.learner)

    @property
    def quorum(self) -> int:
        """How many voters a write needs."""
        return quorum(len(self.voters))

    @property
    def fault_tolerance(self) -> int:
        """How many voters may fail."""
        return len(self.voters) - self.quorum

    @property
    def all_roles(self) -> tuple[Role, ...]:
        """All roles of the inventory, sorted by name; includes those of clients."""
        client_roles = (client.role for client in self.settings.clients)
        return tuple(sorted((*self.settings.roles, *client_roles), key=lambda role: role.name))

    @property
    def all_users(self) -> tuple[User, ...]:
        """All etcd users except root, sorted by name.

        That includes the users of clients, and those of the systemd timers for backups and
        defragmentation.
        """
        settings = self.settings
        client_users = (client.user for client in settings.clients)
        timer_users = (timer.user for timer in (settings.backup, settings.defrag) if timer)
        users = (*settings.users, *client_users, *timer_users)
        return tuple(sorted(users, key=lambda user: user.name))

    @property
    def unit(self) -> str:
        """The name of the systemd unit. Clusters that share a node have different ones."""
        return "etcd.service" if self.name == "etcd" else f"etcd-{self.name}.service"

    def hides(self, instance: Instance) -> bool:
        """Return whether the instance is a learner that hides its client URL from Patroni."""
        return instance.learner and hidden_urls.must_hide(self.settings.version)

    def url_form_of(self, instance: Instance) -> hidden_urls.UrlForm:
        """Return the form in which the instance advertises its client URL."""
        if self.hides(instance):
            return hidden_urls.hidden_form(self.settings.version)
        return hidden_urls.UrlForm.REAL

    def peers_of(self, instance: Instance) -> str:
        """Return the other instances, except lost ones, as `name=peer-url,...`."""
        peers = [peer for peer in self.present if peer.seq != instance.seq]
        return ",".join(f"{peer.name}={peer.peer_url}" for peer in peers)

    @property
    def founders(self) -> list[str]:
        """The members to bootstrap with, each as `name=peer-url`."""
        return [f"{voter.name}={voter.peer_url}" for voter in self.voters]

    @property
    def member_addresses(self) -> list[dict[str, str]]:
        """The name, address and URLs of each instance that is not lost: the output `members`."""
        return [
            {
                "instance": instance.name,
                "ip": instance.node.address,
                "client_url": instance.client_url,
                "peer_url": instance.peer_url,
            }
            for instance in self.present
        ]

    @property
    def client_urls(self) -> tuple[str, ...]:
        """The client URLs of the voters. Learners are left out, as they refuse most requests."""
        return tuple(voter.client_url for voter in self.voters)

    @property
    def endpoints(self) -> tuple[str, ...]:
        """The voters as `host:port`, for Patroni, vip-manager and etcdctl."""
        return tuple(voter.endpoint for voter in self.voters)
