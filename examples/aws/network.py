"""The VPC and its security groups."""

import pulumi
from pulumi_aws import ec2

ANYWHERE = "0.0.0.0/0"


class Network:
    """A public subnet in each zone. Only machines in the group `clients` can reach etcd."""

    def __init__(self, subnets: dict[str, str], ssh_from: list[str]) -> None:
        """`subnets` has a range within 10.0.0.0/16 for each zone."""
        vpc = ec2.Vpc("etcd", cidr_block="10.0.0.0/16", tags={"Name": f"etcd-{pulumi.get_stack()}"})
        gateway = ec2.InternetGateway("etcd", vpc_id=vpc.id)
        table = ec2.RouteTable(
            "etcd", vpc_id=vpc.id, routes=[{"cidr_block": ANYWHERE, "gateway_id": gateway.id}]
        )
        self.subnets = {
            zone: ec2.Subnet(zone, vpc_id=vpc.id, availability_zone=zone, cidr_block=block)
            for zone, block in subnets.items()
        }
        self.routes = {
            zone: ec2.RouteTableAssociation(zone, subnet_id=subnet.id, route_table_id=table.id)
            for zone, subnet in self.subnets.items()
        }

        self.clients = ec2.SecurityGroup("etcd-clients", vpc_id=vpc.id)
        clients = [self.clients.id]
        self.members = ec2.SecurityGroup(
            "etcd-members",
            vpc_id=vpc.id,
            ingress=[
                {"protocol": "tcp", "from_port": 22, "to_port": 22, "cidr_blocks": ssh_from},
                {"protocol": "tcp", "from_port": 2379, "to_port": 2379, "security_groups": clients},
                {"protocol": "tcp", "from_port": 2379, "to_port": 2380, "self": True},
            ],
            egress=[
                {"protocol": "tcp", "from_port": 2379, "to_port": 2380, "self": True},
                # For Debian's packages, etcd's archive, S3 and NTP.
                {"protocol": "tcp", "from_port": 80, "to_port": 80, "cidr_blocks": [ANYWHERE]},
                {"protocol": "tcp", "from_port": 443, "to_port": 443, "cidr_blocks": [ANYWHERE]},
                {"protocol": "udp", "from_port": 123, "to_port": 123, "cidr_blocks": [ANYWHERE]},
            ],
        )
        ec2.SecurityGroupRule(
            "etcd-clients",
            type="egress",
            security_group_id=self.clients.id,
            source_security_group_id=self.members.id,
            protocol="tcp",
            from_port=2379,
            to_port=2379,
        )
