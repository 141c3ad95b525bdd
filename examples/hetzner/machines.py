"""A member's server, and what outlives it: its addresses and host key.

The data is on the server's local disk. Hetzner's volumes are network storage, and every write of
etcd would wait for them. A new server gets its data from the other members.
"""

from dataclasses import dataclass

import pulumi
import pulumi_hcloud as hcloud
import pulumi_tls as tls
from network import NFTABLES, Network

from etcd_component import NodeArgs


@dataclass(frozen=True)
class Member:
    """An entry of the setting `members`."""

    seq: int
    zone: str
    """A location in the network zone eu-central."""
    address: str
    size: str
    generation: int = 1
    """Add 1 to it and to `rejoin` to replace the machine."""
    rejoin: int | None = None
    repair: int | None = None
    lost: bool | None = None


def create_machine(
    member: Member, network: Network, root_key: hcloud.SshKey, *, safeguard: bool, replaceable: bool
) -> NodeArgs:
    """The node on a server with Debian 13."""
    name = f"machine-{member.seq}"
    protected = pulumi.ResourceOptions(protect=safeguard)
    host_key = tls.PrivateKey(name, algorithm="ED25519", opts=protected)
    public = hcloud.PrimaryIp(
        name, type="ipv4", location=member.zone, auto_delete=False, opts=protected
    )
    server = hcloud.Server(
        name,
        name=f"etcd-{pulumi.get_stack()}-{member.seq}",
        image="debian-13",
        server_type=member.size,
        location=member.zone,
        ssh_keys=[root_key.id],
        public_nets=[{"ipv4_enabled": True, "ipv4": public.id.apply(int), "ipv6_enabled": False}],
        # Without `alias_ips`, the provider may detach the network in every update.
        networks=[{"subnet_id": network.members.id, "ip": member.address, "alias_ips": []}],
        firewall_ids=[network.firewall.id.apply(int)],
        user_data=_user_data(host_key, member.address),
        shutdown_before_deletion=True,
        opts=pulumi.ResourceOptions(
            protect=safeguard and not replaceable,
            # A change of one of these would replace all servers at once.
            ignore_changes=["image", "userData", "sshKeys"],
            # A new size would power them off. As a replacement, it is subject to `protect`.
            replace_on_changes=["serverType"],
            replacement_trigger=member.generation,
            # The new server needs the name and the addresses of the old one.
            delete_before_replace=True,
        ),
    )
    return NodeArgs(
        seq=member.seq,
        # Through this ID, the cluster notices a new server, and leaves before it is deleted.
        address=pulumi.Output.all(member.address, server.id)[0],
        zone=member.zone,
        ssh_host=public.ip_address,
        host_key=host_key.public_key_openssh,
        rejoin=member.rejoin,
        repair=member.repair,
        lost=member.lost,
    )


def _user_data(host_key: tls.PrivateKey, address: str) -> pulumi.Output[str]:
    has_address = f"ip -o address show to {address} | grep -q ."
    document = {
        "ssh_pwauth": False,
        "ssh_keys": {
            "ed25519_private": host_key.private_key_openssh,
            "ed25519_public": host_key.public_key_openssh,
        },
        "packages": ["nftables"],
        "write_files": [{"path": "/etc/nftables.conf", "content": NFTABLES, "defer": True}],
        "runcmd": [
            "systemctl enable nftables",
            "systemctl restart nftables",
            # The private network is attached while the server boots.
            f"timeout 120 sh -c 'until {has_address}; do sleep 1; done'",
        ],
    }
    return pulumi.Output.concat("#cloud-config\n", pulumi.Output.json_dumps(document))
