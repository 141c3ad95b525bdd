"""The arguments of the components, derived from the declared parameters and settings.

`make docs` generates the classes of `resources/components/args.py` from this table.
"""

import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, replace
from typing import Any, Final, Literal

from etcd_component.advice.terms import argument_name
from etcd_component.inventory.building import defrag, monitor
from etcd_component.inventory.schema import access_fields, backup_fields, delivery_fields
from etcd_component.inventory.schema import value_types as types
from etcd_component.inventory.schema.declarations import Declaration, Level
from etcd_component.inventory.schema.parameters import PARAMETERS
from etcd_component.inventory.stack_config import SETTINGS
from etcd_component.model.errors import InvalidValue
from etcd_component.model.login import AUTHORITY
from etcd_component.ssh.trust.host_keys import HOST_KEY_TYPES, RSA

Container = Literal["list", "map"]


@dataclass(frozen=True, slots=True)
class Argument:
    """An argument, and the parameter, setting or field that it stands for."""

    name: str
    declaration: Declaration
    is_required: bool = False
    is_input: bool = False
    """Whether the value, or items of its list, may be Outputs that a preview does not know yet."""
    shape: "Shape | None" = None
    """The argument class of the value, or of its entries if it is a list or map; else None."""
    containers: tuple[Container, ...] = ()
    """The lists and maps around the entries of class `shape`, outermost first.

    For example, roles are a map of lists of permissions.
    """


@dataclass(frozen=True, slots=True)
class Shape:
    """The description of one generated argument class, such as `NodeArgs`."""

    name: str
    description: str
    arguments: Mapping[str, Argument]


SHAPES: Final[list[Shape]] = []
"""All argument classes. Each is listed after the classes that it contains."""


def _define_shape(
    name: str,
    description: str,
    declarations: Iterable[Declaration],
    *,
    required: str = "",
    inputs: str = "",
    nested: Mapping[str, tuple[Shape, *tuple[Container, ...]]] | None = None,
) -> Shape:
    """Define a class of arguments and add it to `SHAPES`.

    `required` and `inputs` are regular expressions for argument names. `inputs` matches the
    arguments that may be unknown during a preview, as every secret may be too.
    """
    arguments = {}
    for declaration in declarations:
        key = argument_name(declaration.name).removeprefix("ssh.")
        is_input = declaration.type.is_secret or bool(re.fullmatch(inputs, key))
        argument = Argument(key, declaration, bool(re.fullmatch(required, key)), is_input)
        if inner := (nested or {}).get(key):
            argument = replace(argument, shape=inner[0], containers=inner[1:])
        arguments[key] = argument
    SHAPES.append(Shape(name, description, arguments))
    return SHAPES[-1]


def _parse_host_key(value: Any) -> str:
    """Extract the preferred host key, as type and key, from a `.pub` file or known_hosts lines."""
    lines = value.splitlines() if isinstance(value, str) else []
    marked = {line: match[1] if (match := re.match(r"\s*(@\S+)", line)) else "" for line in lines}
    for marker, key_types in (
        ("", HOST_KEY_TYPES),
        (AUTHORITY, (*HOST_KEY_TYPES, RSA)),
        ("", (RSA,)),
    ):
        text = "\n".join(line for line in lines if marked[line] == marker.strip())
        for key_type in key_types:
            if found := re.search(rf"(?<!\S){key_type}[ \t]+([A-Za-z0-9+/]+=*)(?!\S)", text):
                return f"{marker}{key_type} {found[1]}"
    # The value may be the private key, so the message does not repeat it.
    raise InvalidValue(
        "it is not a public Ed25519, ECDSA or RSA key in OpenSSH's format",
        "pass the text of the machine's /etc/ssh/ssh_host_ed25519_key.pub: ssh-ed25519 AAAA...",
    )


def _declare_keys(whose: str, host_key: str, private_key: str) -> tuple[Declaration, Declaration]:
    """Declare the arguments that take a host key and a private key as text.

    An inventory reads these keys from files.
    """
    return (
        Declaration(
            host_key,
            types.string(_parse_host_key, "type and key"),
            f"Public host key of the {whose}, Ed25519 or ECDSA. With `openssh` also RSA, or a"
            " `@cert-authority` line.",
            unset="the one in known_hosts",
            example="ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIA==",
        ),
        replace(
            _SETTINGS["sshPrivateKey"],
            name=private_key,
            description=f"Private key for the login on the {whose}.",
            unset="`ssh.private_key`",
        ),
    )


_SETTINGS: Final = {setting.name: setting for setting in SETTINGS}
MACHINE_KEYS: Final = _declare_keys("machine", "host_key", "ssh_private_key")
BASTION_KEYS: Final = _declare_keys("bastion", "bastion_host_key", "bastion_private_key")
LOGIN: Final = r"ssh(_\w+)?|host_key"
"""A regular expression for the names of the arguments that configure an SSH login."""

WITHOUT_ARGUMENT: Final = frozenset(
    {"etcd_cluster", "etcd_init", "etcd_monitor"}
    | {"inventory", "inventoryFile", "varsFolders", "secrets"}
)
"""The parameters and settings that have no argument.

`etcd_cluster` is the name of the resource, `etcd_init` is ignored, and `etcd_monitor` is replaced
by the `Monitor` component. The other settings concern only an inventory.
"""

SSH: Final = _define_shape(
    "SshArgs",
    "The SSH login for the machines. Unset values come from `~/.ssh`, as for `ssh`.",
    (*(setting for setting in SETTINGS if setting.name.startswith("ssh")), *BASTION_KEYS),
    inputs=r"user|port|sudo|bastion\w*|\w+_file",
)
_SSH: Final = Declaration("ssh", types.MAPPING, "The SSH login.", example={"user": "admin"})

NODE: Final = _define_shape(
    "NodeArgs",
    "A machine with one member. Its values override those of the cluster.",
    (
        Declaration(
            "address",
            types.ADDRESS,
            "Address that members and clients connect to. The member follows a change.",
            example="10.10.10.10",
        ),
        *(
            row
            for row in PARAMETERS.values()
            if row.level is not Level.CLUSTER and row.name not in WITHOUT_ARGUMENT
        ),
        *MACHINE_KEYS,
    ),
    required="seq|address",
    inputs=f"address|cert_names|zone|{LOGIN}",
)
PERMISSION: Final = _define_shape(
    "PermissionArgs",
    "A permission of a role, for one of `key`, `prefix` and `range`.",
    access_fields.PERMISSION_FIELDS,
    required="permission",
)
USER: Final = _define_shape("UserArgs", "A user of etcd.", access_fields.OF_USER, required="roles")
SERVER: Final = _define_shape(
    "ServerArgs",
    "A server of a client, with a login of its own.",
    (*delivery_fields.SERVER_FIELDS, *MACHINE_KEYS),
    required="address",
    inputs=f"address|{LOGIN}",
)
CLIENT: Final = _define_shape(
    "ClientArgs",
    "A program that uses etcd. It gets a role, a user, a certificate and usually a password.",
    access_fields.OF_CLIENT,
    required="kind",
    inputs="hosts",
    nested={"hosts": (SERVER, "list")},
)
TARGET: Final = _define_shape(
    "BackupTargetArgs",
    "A destination for backups.",
    backup_fields.TARGET_FIELDS,
    required="kind",
    inputs=r"(?!kind|credentials)\w+",
)
BACKUP: Final = _define_shape(
    "BackupArgs",
    "When backups are taken, where they go, and how long they stay.",
    backup_fields.BACKUP_FIELDS,
    nested={"targets": (TARGET, "map")},
)
RESTORE: Final = _define_shape(
    "RestoreArgs",
    "A restore of the whole cluster.",
    backup_fields.RESTORE_FIELDS,
    required="from|number",
)
DEFRAG: Final = _define_shape(
    "DefragArgs", "When the nodes defragment their members.", defrag.FIELDS
)
CLUSTER: Final = _define_shape(
    "EtcdClusterArgs",
    "The arguments of `EtcdCluster`. The cluster has the name of its resource.",
    (
        Declaration(
            "nodes",
            types.ValueType(list, "a list", {"type": "array"}),
            "The machines. `seq` identifies a node, so their order does not matter.",
            example=[{"seq": 1, "address": "10.10.10.10"}],
        ),
        _SSH,
        *(
            row
            for name, row in PARAMETERS.items()
            if row.level is not Level.INSTANCE
            if name.startswith("etcd_") and name not in WITHOUT_ARGUMENT
        ),
        *(
            setting
            for name, setting in _SETTINGS.items()
            if not name.startswith(("ssh", "etcd_", "archiveUrl")) and name not in WITHOUT_ARGUMENT
        ),
    ),
    required="nodes",
    inputs="ssh|zone|leader_zone|ca_cert|cert_names|archive_url|proxy",
    nested={
        "nodes": (NODE, "list"),
        "ssh": (SSH,),
        "roles": (PERMISSION, "map", "list"),
        "users": (USER, "map"),
        "clients": (CLIENT, "map"),
        "backup": (BACKUP,),
        "restore": (RESTORE,),
        "defrag": (DEFRAG,),
    },
)
MONITOR: Final = _define_shape(
    "MonitorSettingsArgs",
    "The machine and the settings of a `Monitor`.",
    (*monitor.DECLARATIONS, *MACHINE_KEYS, _SSH, _SETTINGS["etcd_runbook_url"]),
    required="host",
    inputs=f"host|listen|{LOGIN}",
    nested={"ssh": (SSH,)},
)
