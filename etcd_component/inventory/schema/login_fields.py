"""The parameters of an SSH login, for members, the monitor and the machines that run clients."""

from typing import Final

from etcd_component.inventory.schema import value_types as types
from etcd_component.inventory.schema.declarations import Level, Parameter

LOGIN: Final = (
    Parameter(
        "ansible_host",
        types.SSH_HOST,
        "Address for SSH, if it is not the member's. Machines that share one need different ports.",
        unset="the host's key",
        example="192.0.2.10",
        level=Level.EITHER,
        in_model="host",
    ),
    Parameter(
        "ansible_port",
        types.PORT,
        "Port of SSH.",
        unset="`sshPort`",
        example=2222,
        level=Level.EITHER,
        in_model="port",
    ),
    Parameter(
        "ansible_user",
        types.USER_NAME,
        "Login name.",
        unset="`sshUser`",
        example="admin",
        level=Level.EITHER,
        in_model="user",
    ),
    Parameter(
        "ansible_become",
        types.BOOLEAN,
        "Run commands with sudo.",
        unset="`sshSudo`",
        example=True,
        level=Level.EITHER,
        in_model="sudo",
    ),
    Parameter(
        "ansible_ssh_private_key_file",
        types.PATH,
        "Path of the private key.",
        unset="`sshPrivateKeyFile`",
        example="~/.ssh/id_ed25519",
        level=Level.EITHER,
        in_model="private_key_file",
    ),
)
