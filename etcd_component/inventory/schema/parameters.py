"""The parameters of the inventory: their names, their levels and the readers of their values."""

from collections.abc import Container
from types import MappingProxyType
from typing import Any, Final

from etcd_component.advice.text import Text
from etcd_component.inventory import values
from etcd_component.inventory.schema.declarations import Level, Parameter
from etcd_component.inventory.schema.parameter_table import GROUPS
from etcd_component.model.errors import InvalidValue
from etcd_component.ssh.sudo import sudoers
from etcd_component.text.suggestions import closest


def read(parameter: Parameter, value: Any) -> Any:
    """Convert a parameter's value for the model. Raises InvalidValue, also for Jinja."""
    return parameter.read(values.require_plain(value))


PARAMETERS: Final = MappingProxyType(
    {parameter.name: parameter for group in GROUPS.values() for parameter in group}
)
"""All parameters by name."""

ANSIBLE_ALIASES: Final = MappingProxyType(
    {
        "ansible_ssh_host": "ansible_host",
        "ansible_ssh_port": "ansible_port",
        "ansible_ssh_user": "ansible_user",
        "ansible_private_key_file": "ansible_ssh_private_key_file",
    }
)
"""Ansible's alternative names of variables."""

_SSH_OPTIONS: Final = Text(
    "set SSH options in ~/.ssh/config, and a bastion there (ProxyJump) or in {etcd:sshBastion}."
    " A ProxyCommand, a certificate and most other options also need {etcd:sshTransport} set to"
    " openssh"
)
_SSH_PASSWORD: Final = (
    "SSH passwords are not supported; run `ssh-copy-id USER@HOST` once for each machine"  # noqa: S105
)
_SUDO_PASSWORD: Final = (
    "keep it out of the stack file, which Pulumi copies into its history. Instead,"
    f" {sudoers.GIVE_PASSWORD} ({sudoers.PASSWORD_HELP}). Or as root on each machine, run `visudo`"
    " and add the line `USER ALL=(ALL) NOPASSWD: ALL` at the very end"
)
_SUDO: Final = "commands run as root, with plain sudo"
_HOST_KEYS: Final = Text("host keys are checked unless {etcd:sshHostKeyChecking} is false")
_AGENT: Final = "add the key to an SSH agent, or with the built-in transport "
_KEY: Final = _AGENT + Text("set the secret {etcd:sshPrivateKey}")
_PASSPHRASE: Final = _AGENT + Text("set the secret {etcd:sshPrivateKeyPassphrase}")
IGNORED: Final = MappingProxyType(
    {
        "ansible_ssh_common_args": _SSH_OPTIONS,
        "ansible_ssh_extra_args": _SSH_OPTIONS,
        "ansible_password": _SSH_PASSWORD,
        "ansible_ssh_pass": _SSH_PASSWORD,
        "ansible_become_password": _SUDO_PASSWORD,
        "ansible_become_pass": _SUDO_PASSWORD,
        "ansible_sudo_pass": _SUDO_PASSWORD,
        "ansible_ssh_password": _SSH_PASSWORD,
        "ansible_ssh_args": _SSH_OPTIONS,
        "ansible_ssh_executable": _SSH_OPTIONS,
        "ansible_ssh_pkcs11_provider": "add the key to an SSH agent",
        "ansible_connection": "machines are always reached over SSH",
        "ansible_become_method": _SUDO,
        "ansible_become_user": _SUDO,
        "ansible_become_exe": _SUDO,
        "ansible_become_flags": _SUDO,
        "ansible_sudo": Text("set {ansible_become}"),
        "ansible_sudo_user": _SUDO,
        "ansible_sudo_exe": _SUDO,
        "ansible_sudo_flags": _SUDO,
        "ansible_host_key_checking": _HOST_KEYS,
        "ansible_ssh_host_key_checking": _HOST_KEYS,
        "ansible_private_key": _KEY,
        "ansible_ssh_private_key": _KEY,
        "ansible_private_key_passphrase": _PASSPHRASE,
        "ansible_ssh_private_key_passphrase": _PASSPHRASE,
    }
)
"""Ansible's variables that are ignored with a warning, and what to do instead."""

_IN_OTHER_ROLES: Final = {
    "etcd_cert_alt_names": "etcd_cert_names",
    "etcd_cert_alt_ips": "etcd_cert_names",
    "etcd_client_port": "etcd_port",
    "etcd_download_url": "etcd_archive_url",
    "etcd_package_repo": "etcd_archive_url",
    "etcd_binary_checksum": "etcd_archive_sha256",
    "etcd_extra_vars": "etcd_options",
    "etcd_ver": "etcd_version",
    "etcd_data_dir": "etcd_data",
    "etcd_cluster_name": "etcd_cluster",
    "etcd_quota_backend_bytes": "etcd_quota",
}
"""The equivalent parameter for each variable of other Ansible roles for etcd."""

_ONLY_IN_OTHER_ROLES: Final = frozenset({
    *("etcd_member_name", "etcd_name", "etcd_deployment_type", "etcd_kubeadm_enabled"),
    *("etcd_cluster_setup", "etcd_retries", "etcd_owner", "etcd_image_repo", "etcd_image_tag"),
    *("etcd_events_cluster_setup", "etcd_events_cluster_enabled", "etcd_events_data_dir"),
    *("etcd_config_dir", "etcd_conf_dir", "etcd_cert_dir", "etcd_cert_group", "etcd_script_dir"),
    *("etcd_memory_limit", "etcd_cpu_limit", "etcd_blkio_weight", "etcd_ionice"),
    *("etcd_secure_client", "etcd_peer_client_auth", "etcd_node_cert_hosts"),
})  # fmt: skip
"""Variables of kubespray and other roles for which there is no parameter."""

_AS_HERE: Final = {
    "ansible_connection": ("ssh", "smart", "paramiko", "paramiko_ssh"),
    "ansible_become_method": ("sudo",),
    "ansible_become_exe": ("sudo",),
    "ansible_become_user": ("root",),
    "ansible_sudo_user": ("root",),
    "ansible_host_key_checking": (*values.TRUE_WORDS,),
    "ansible_ssh_host_key_checking": (*values.TRUE_WORDS,),
}
"""The values of `IGNORED` variables that get no warning, since this program does that anyway."""

RETIRED: Final = MappingProxyType(
    {
        "etcd_clean": "an update never deletes the data of an instance",
        "etcd_api": "the API is always v3",
        "etcd_exists": "the node is checked for an existing instance",
    }
)
"""Former or internal parameters of Pigsty that are ignored with a warning, and the reason."""

RENAMED: Final = MappingProxyType(
    {"etcd_reseat": "etcd_rejoin", "etcd_undeclared_access": "etcd_unmanaged_access"}
)
"""The present name of each renamed parameter.

A former name is an error even where unknown names are not, because its setting would be lost.
"""

_LOOKALIKES: Final = frozenset(
    [
        "ansible_hostname",
        "ansible_user_id",
        "ansible_user_dir",
        "ansible_fqdn",
        "ec2_zone",
        "env_no_proxy",
    ]
)
"""Variables of Ansible and of playbooks that resemble parameters, but are not misspelt."""

_BEGINNINGS: Final = (*{start for name in PARAMETERS for start in (name[0], name[1::-1])},)
"""How a misspelt parameter may begin: with the right first letter, or the first two swapped."""


def why_ignored(name: str, value: Any) -> str | None:
    """Return what to do instead, if a variable asks for a login that is not supported."""
    if name not in IGNORED:
        return None
    is_done = str(value).lower().removeprefix("ansible.builtin.") in _AS_HERE.get(name, ())
    return None if is_done else IGNORED[name]


def level_of(name: str) -> Level | None:
    """Return where a variable may be set; None if it is not a parameter."""
    return PARAMETERS[name].level if name in PARAMETERS else None


def is_for_another_role(name: str, siblings: Container[Any]) -> bool:
    """Return whether a variable belongs to a known Ansible role, and so is not a mistake.

    A variable that has an equivalent parameter counts only if that parameter is among `siblings`
    too. Otherwise the user probably meant to set the parameter.
    """
    is_translated = name in _IN_OTHER_ROLES and _IN_OTHER_ROLES[name] in siblings
    return is_translated or name in _ONLY_IN_OTHER_ROLES


def _has_our_prefix(name: str) -> bool:
    return name.lower().replace("-", "_").startswith("etcd_")


def suggestion_for(name: str) -> str | None:
    """Return the parameter that an unknown name may stand for."""
    typos_only = not _has_our_prefix(name)
    known = RENAMED.get(name) or _IN_OTHER_ROLES.get(name)
    return known or closest(name, PARAMETERS, typos_only=typos_only)


def is_known(name: str) -> bool:
    """Return whether a name is spelt correctly, as a parameter or as a variable of Ansible."""
    return any(
        name in each for each in (PARAMETERS, ANSIBLE_ALIASES, IGNORED, RETIRED, _LOOKALIKES)
    )


def check_name(name: str) -> InvalidValue | None:
    """Return an error for an unknown `etcd_*` variable, or for a misspelt parameter.

    Return None for all other variables, because an inventory may hold those of other programs.
    """
    if name in RENAMED:
        return InvalidValue("this parameter was renamed", f"write {RENAMED[name]}")
    if is_known(name):
        return None
    if not name.strip().lower().startswith(_BEGINNINGS):
        return None
    if suggestion := suggestion_for(name):
        return InvalidValue("unknown parameter", f"did you mean {suggestion}?")
    if _has_our_prefix(name):
        return InvalidValue(
            "unknown parameter",
            Text(
                "delete it; etcd's own configuration keys go into {etcd_options}, and a variable"
                " that another role needs into group_vars or host_vars"
            ),
        )
    return None
