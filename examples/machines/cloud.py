"""A stand-in for a cloud provider, whose servers are nodes of the project's lab."""

import pulumi
from pulumi_command import local

# As in a cloud, the address is known before the machine has booted and has its keys.
_CREATE = """
lab() { python3 -m dev.lab "$@"; }
{
  lab kill "$IP" && lab wipe "$IP" && lab start "$IP" && lab exec "$IP" -- sh -ec '
    rm /etc/ssh/ssh_host_*
    ssh-keygen -q -t ed25519 -N "" -f /etc/ssh/ssh_host_ed25519_key
    systemctl restart ssh
    echo "$1" >>/home/admin/.ssh/authorized_keys' sh "$PUBLIC_KEY"
} </dev/null >/dev/null 2>&1 &
echo "$IP"
"""
_RESIZE = (
    'case $SIZE in small | large) echo "$IP" ;; *) echo "$SIZE is sold out" >&2; exit 1 ;; esac'
)
_DELETE = 'python3 -m dev.lab kill "$IP" && python3 -m dev.lab wipe "$IP"'


class Server:
    """A machine. Another `size` updates it; another `ip`, `image` or key replaces it."""

    def __init__(
        self,
        name: str,
        *,
        ip: str,
        image: str,
        size: str,
        public_key: pulumi.Input[str],
        opts: pulumi.ResourceOptions,
    ) -> None:
        """Boot the lab's node at `ip` with an empty disk, where `admin` accepts `public_key`."""
        self.private_ip = local.Command(
            name,
            create=_CREATE,
            update=_RESIZE,
            delete=_DELETE,
            environment={"IP": ip, "SIZE": size, "PUBLIC_KEY": public_key},
            triggers=[ip, image, public_key],
            opts=opts,
        ).stdout
