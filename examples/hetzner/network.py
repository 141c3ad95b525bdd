"""The private network and the two firewalls."""

import pulumi_hcloud as hcloud

PRIVATE, MEMBERS, CLIENTS = "10.0.0.0/16", "10.0.1.0/24", "10.0.2.0/24"

# Hetzner's firewall does not filter private networks, so each server does that itself.
# The rules name subnets, so they stay the same when members or clients come and go.
NFTABLES = f"""\
flush ruleset
table inet filter {{
    chain input {{
        type filter hook input priority filter; policy drop;
        iif lo accept
        ct state established,related accept
        meta l4proto {{ icmp, ipv6-icmp }} accept
        udp sport 67 udp dport 68 accept comment "DHCP"
        ip saddr != {PRIVATE} tcp dport 22 accept comment "narrowed by Hetzner's firewall"
        ip saddr {MEMBERS} tcp dport 2379-2380 accept
        ip saddr {CLIENTS} tcp dport 2379 accept
    }}
}}
"""


class Network:
    """The subnets `members` and `clients`, and a `firewall` that admits only SSH."""

    def __init__(self, ssh_from: list[str]) -> None:
        network = hcloud.Network("etcd", ip_range=PRIVATE)
        self.members = _create_subnet("etcd-members", network, MEMBERS)
        self.clients = _create_subnet("etcd-clients", network, CLIENTS)
        self.firewall = hcloud.Firewall(
            "etcd",
            rules=[{"direction": "in", "protocol": "tcp", "port": "22", "source_ips": ssh_from}],
        )


def _create_subnet(name: str, network: hcloud.Network, ip_range: str) -> hcloud.NetworkSubnet:
    return hcloud.NetworkSubnet(
        name,
        network_id=network.id.apply(int),
        type="cloud",
        network_zone="eu-central",
        ip_range=ip_range,
    )
