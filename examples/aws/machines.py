"""A member's instance, and what outlives it: its addresses, host key and data volume."""

from dataclasses import dataclass
from pathlib import Path

import pulumi
import pulumi_tls as tls
from network import Network
from pulumi_aws import ebs, ec2, iam

from etcd_component import NodeArgs

DEBIAN_ACCOUNT = "136693071363"


@dataclass(frozen=True)
class Member:
    """An entry of the setting `members`."""

    seq: int
    zone: str
    address: str
    size: str
    """An x86 instance type of the Nitro system, where volumes are NVMe devices."""
    generation: int = 1
    """Add 1 to it and to `rejoin` to replace the machine."""
    rejoin: int | None = None
    repair: int | None = None
    lost: bool | None = None


def create_machine(
    member: Member,
    network: Network,
    profile: iam.InstanceProfile,
    login: tls.PrivateKey,
    *,
    safeguard: bool,
    replaceable: bool,
) -> NodeArgs:
    """The node on a machine with Debian 13, whose volume is mounted at /data."""
    name = f"machine-{member.seq}"
    tags = {"Name": f"etcd-{pulumi.get_stack()}-{member.seq}"}
    protected = pulumi.ResourceOptions(protect=safeguard)
    host_key = tls.PrivateKey(name, algorithm="ED25519", opts=protected)
    volume = ebs.Volume(
        name,
        availability_zone=member.zone,
        type="gp3",
        size=20,
        encrypted=True,
        tags=tags,
        opts=protected,
    )
    interface = ec2.NetworkInterface(
        name,
        subnet_id=network.subnets[member.zone].id,
        private_ips=[member.address],
        security_groups=[network.members.id],
        tags=tags,
        opts=protected,
    )
    public = ec2.Eip(
        name,
        domain="vpc",
        network_interface=interface.id,
        tags=tags,
        # A destroy needs SSH, so the route must stay until the member is uninstalled.
        opts=pulumi.ResourceOptions(protect=safeguard, depends_on=network.routes[member.zone]),
    )
    image = ec2.get_ami_output(
        owners=[DEBIAN_ACCOUNT],
        filters=[{"name": "name", "values": ["debian-13-amd64-*"]}],
        most_recent=True,
    )
    instance = ec2.Instance(
        name,
        ami=image.id,
        instance_type=member.size,
        primary_network_interface={"network_interface_id": interface.id},
        iam_instance_profile=profile.name,
        metadata_options={
            "http_endpoint": "enabled",
            "http_tokens": "required",
            "http_put_response_hop_limit": 1,
        },
        # Backups are prepared on this disk, which takes four times the database.
        root_block_device={"volume_type": "gp3", "volume_size": 40, "encrypted": True},
        user_data=_user_data(login, host_key, volume),
        tags=tags,
        opts=pulumi.ResourceOptions(
            depends_on=public,
            protect=safeguard and not replaceable,
            # A new image would replace all machines at once, and new user data would stop them.
            ignore_changes=["ami", "userData"],
            # A new size would stop them too. As a replacement, it is subject to `protect`.
            replace_on_changes=["instanceType"],
            replacement_trigger=member.generation,
            # The new machine needs the interface and the volume of the old one.
            delete_before_replace=True,
        ),
    )
    attachment = ec2.VolumeAttachment(
        name,
        instance_id=instance.id,
        volume_id=volume.id,
        device_name="/dev/sdf",
        stop_instance_before_detaching=True,
        opts=pulumi.ResourceOptions(delete_before_replace=True),
    )
    return NodeArgs(
        seq=member.seq,
        # Through these IDs, the cluster notices a new machine, and leaves before the volume does.
        address=pulumi.Output.all(member.address, instance.id, attachment.id)[0],
        zone=member.zone,
        ssh_host=public.public_ip,
        host_key=host_key.public_key_openssh,
        rejoin=member.rejoin,
        repair=member.repair,
        lost=member.lost,
    )


def _user_data(
    login: tls.PrivateKey, host_key: tls.PrivateKey, volume: ebs.Volume
) -> pulumi.Output[str]:
    # The numbers of NVMe devices can change at a boot, but this link cannot.
    device = pulumi.Output.concat(
        "/dev/disk/by-id/nvme-Amazon_Elastic_Block_Store_",
        volume.id.apply(lambda id_: id_.replace("-", "")),
    )
    mount = pulumi.Output.concat(device, " /data ext4 noatime,nofail 0 2\n")
    script = Path(__file__).with_name("mount-data.sh").read_text()
    document = {
        "ssh_authorized_keys": [login.public_key_openssh.apply(str.strip)],
        "ssh_keys": {
            "ed25519_private": host_key.private_key_openssh,
            "ed25519_public": host_key.public_key_openssh,
        },
        "write_files": [
            # With this line, etcd is neither installed nor started unless the volume is mounted.
            {"path": "/etc/fstab", "append": True, "content": mount},
            {"path": "/usr/local/sbin/mount-data", "permissions": "0755", "content": script},
        ],
        "runcmd": [["/usr/local/sbin/mount-data", device]],
    }
    return pulumi.Output.concat("#cloud-config\n", pulumi.Output.json_dumps(document))
