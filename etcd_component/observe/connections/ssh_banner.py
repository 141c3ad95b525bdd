"""Detection of SSH ports that accept a connection but never send a banner.

This is how a machine hangs (out of memory, disk gone): the kernel accepts, and sshd never answers.
The timeouts of Pulumi's command provider cover only the connect, so it would wait for as long as
the port is open. Ports that refuse or drop connections are left to the provider.
"""

from etcd_component.inventory import Configuration
from etcd_component.plan.observations import SilentPort
from etcd_component.ssh import dial

SECONDS = 8.0
"""The timeout for the connect and the banner. A busy SSH server needs several seconds."""


def silent_ports(configuration: Configuration) -> list[SilentPort]:
    """Try all SSH ports in parallel, and return the silent ones. Lost machines are left out."""
    logins = {name: node.login for name, node in configuration.nodes.items()}
    found = []
    for hop in dial.silent_hops(logins.values(), SECONDS):
        users = tuple(name for name, login in logins.items() if login.first_hop == hop)
        found.append(SilentPort(*hop, users, logins[users[0]].bastion is not None, SECONDS))
    return found
