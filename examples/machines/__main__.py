"""Machines, and an etcd cluster on them. Replace `Server` by your cloud's resource."""

import pulumi
import pulumi_tls as tls
from cloud import Server

from etcd_component import ClientArgs, EtcdCluster, EtcdClusterArgs, NodeArgs, SshArgs

config = pulumi.Config()
safeguard = config.get_bool("safeguard", True)
login = tls.PrivateKey("login", algorithm="ED25519")

nodes = []
for name, wanted in config.require_object("servers").items():
    server = Server(
        name,
        ip=wanted["ip"],
        image=wanted.get("image", "debian"),
        size=wanted.get("size", "small"),
        public_key=login.public_key_openssh,
        opts=pulumi.ResourceOptions(
            # The cluster's safeguard does not keep Pulumi from replacing a machine.
            protect=safeguard,
            # Two machines cannot have one address.
            delete_before_replace=wanted.get("keeps_ip", True),
        ),
    )
    nodes.append(
        NodeArgs(seq=wanted["seq"], address=server.private_ip, rejoin=wanted.get("rejoin"))
    )
# Members whose machines were deleted before they could leave.
nodes += [
    NodeArgs(seq=lost["seq"], address=lost["ip"], lost=True)
    for lost in config.get_object("lost") or ()
]

cluster = EtcdCluster(
    "etcd",
    EtcdClusterArgs(
        nodes=nodes,
        version="3.7.5",
        ssh=SshArgs(
            user="admin",
            private_key=login.private_key_openssh,
            trust_on_first_use=True,
            # Clouds reuse addresses, so known_hosts may have the key of a former machine.
            known_hosts_file="/dev/null",
        ),
        clients={"pg-main": ClientArgs(kind="patroni", prefix="/pg/main/")},
        safeguard=safeguard,
    ),
)
pulumi.export("endpoints", cluster.endpoints)
