"""An etcd cluster for Patroni in three zones of AWS: see README.md.

This program never ran against AWS. It is only type-checked and run under mocks.
"""

import pulumi
import pulumi_tls as tls
from backups import Backups
from machines import Member, create_machine
from network import Network

from etcd_component import BackupArgs, ClientArgs, EtcdCluster, EtcdClusterArgs, SshArgs

config = pulumi.Config()
safeguard = config.get_bool("safeguard", True)

network = Network(config.require_object("subnets"), config.require_object("sshFrom"))
backups = Backups(pulumi.Config("aws").require("region"))
login = tls.PrivateKey("login", algorithm="ED25519", opts=pulumi.ResourceOptions(protect=safeguard))
nodes = [
    create_machine(
        Member(**member),
        network,
        backups.profile,
        login,
        safeguard=safeguard,
        # The setting is one number, so an update cannot replace two machines.
        replaceable=member["seq"] == config.get_int("replaceable"),
    )
    for member in config.require_object("members")
]

cluster = EtcdCluster(
    "etcd",
    EtcdClusterArgs(
        nodes=nodes,
        version="3.7.5",
        ssh=SshArgs(user="admin", private_key=login.private_key_openssh, boot_timeout="10m"),
        leader_zone=config.get("leaderZone"),
        clients={"pg-main": ClientArgs(kind="patroni", prefix="/pg/main/")},
        backup=BackupArgs(
            passphrase=config.require_secret("backupPassphrase"), targets={"s3": backups.target}
        ),
        defrag=True,
        safeguard=safeguard,
    ),
)

pulumi.export("endpoints", cluster.endpoints)
pulumi.export("patroni", cluster.client_bundles["pg-main"])
pulumi.export("client_security_group", network.clients.id)
pulumi.export("subnets", {zone: subnet.id for zone, subnet in network.subnets.items()})
pulumi.export("backup_bucket", backups.target.bucket)
pulumi.export("ssh_private_key", login.private_key_openssh)
known_hosts = (pulumi.Output.format("{} {}", node.ssh_host, node.host_key) for node in nodes)
pulumi.export("known_hosts", pulumi.Output.concat(*known_hosts))
