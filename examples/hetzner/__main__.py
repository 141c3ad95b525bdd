"""An etcd cluster for Patroni in three locations of Hetzner: see README.md.

This program never ran against Hetzner. It is only type-checked and run under mocks.
"""

import pulumi
import pulumi_hcloud as hcloud
import pulumi_tls as tls
from machines import Member, create_machine
from network import Network

from etcd_component import (
    BackupArgs,
    BackupTargetArgs,
    ClientArgs,
    EtcdCluster,
    EtcdClusterArgs,
    SshArgs,
)

config = pulumi.Config()
safeguard = config.get_bool("safeguard", True)

network = Network(config.require_object("sshFrom"))
login = tls.PrivateKey("login", algorithm="ED25519", opts=pulumi.ResourceOptions(protect=safeguard))
root_key = hcloud.SshKey("etcd", public_key=login.public_key_openssh.apply(str.strip))
nodes = [
    create_machine(
        Member(**member),
        network,
        root_key,
        safeguard=safeguard,
        # The setting is one number, so an update cannot replace two machines.
        replaceable=member["seq"] == config.get_int("replaceable"),
    )
    for member in config.require_object("members")
]

# The provider has no resources for the object storage, and servers have no roles.
location = config.require("bucketLocation")
target = BackupTargetArgs(
    kind="s3",
    url=f"https://{location}.your-objectstorage.com",
    region=location,
    style="virtual",
    bucket=config.require("bucket"),
    prefix=f"{pulumi.get_stack()}/",
    access_key=config.require_secret("s3AccessKey"),
    secret_key=config.require_secret("s3SecretKey"),
)

cluster = EtcdCluster(
    "etcd",
    EtcdClusterArgs(
        nodes=nodes,
        version="3.7.5",
        ssh=SshArgs(user="root", private_key=login.private_key_openssh, boot_timeout="10m"),
        leader_zone=config.get("leaderZone"),
        clients={"pg-main": ClientArgs(kind="patroni", prefix="/pg/main/")},
        backup=BackupArgs(
            passphrase=config.require_secret("backupPassphrase"), targets={"s3": target}
        ),
        defrag=True,
        safeguard=safeguard,
    ),
)

pulumi.export("endpoints", cluster.endpoints)
pulumi.export("patroni", cluster.client_bundles["pg-main"])
pulumi.export("client_subnet", network.clients.id)
pulumi.export("ssh_private_key", login.private_key_openssh)
known_hosts = (pulumi.Output.format("{} {}", node.ssh_host, node.host_key) for node in nodes)
pulumi.export("known_hosts", pulumi.Output.concat(*known_hosts))
