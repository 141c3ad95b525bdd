"""Replaces the login variables that only Ansible can evaluate with the stack's settings."""

from collections.abc import Mapping
from typing import Final

from etcd_component import ssh
from etcd_component.advice.text import Text
from etcd_component.inventory.reading.logins import needs_ansible
from etcd_component.inventory.values import Located, require_plain
from etcd_component.model import Instance
from etcd_component.model.errors import Diagnostics, InvalidValue
from etcd_component.state.records.instance import InstanceRecord

_SETTINGS: Final = {
    "ansible_user": (Text("{etcd:sshUser}"), "user"),
    "ansible_port": (Text("{etcd:sshPort}"), "port"),
    "ansible_become": (Text("{etcd:sshSudo}"), "sudo"),
    "ansible_ssh_private_key_file": (Text("{etcd:sshPrivateKeyFile}"), "private_key_file"),
}
"""The setting that can replace each variable, and its field in `LoginSettings`."""


def drop_unreadable(
    vars_: Mapping[str, Located], settings: ssh.LoginSettings, diagnostics: Diagnostics
) -> dict[str, Located]:
    """Return the variables without the logins that need Ansible.

    Each of those is an error, unless a setting gives the value.
    """
    kept = dict(vars_)
    for name, (setting, field) in _SETTINGS.items():
        if name not in vars_ or not needs_ansible(vars_[name].value):
            continue
        located = kept.pop(name)
        try:
            require_plain(located.value)
        except InvalidValue as invalid:
            has_key = field == "private_key_file" and settings.private_key
            if getattr(settings, field) is None and not has_key:
                fix = Text("write the value itself, or set {setting}", setting=setting)
                diagnostics.error(located.location, invalid.problem, fix)
            else:
                diagnostics.warn(
                    Text(
                        "{location} is ignored: {problem}; using {setting}",
                        location=located.location,
                        problem=invalid.problem,
                        setting=Text("{etcd:sshPrivateKey}") if has_key else setting,
                    )
                )
    return kept


def check_port(
    vars_: Mapping[str, Located],
    instance: Instance,
    recorded: InstanceRecord,
    diagnostics: Diagnostics,
) -> None:
    """Refuse a setting that replaces a member's `ansible_port` with another port than before.

    Behind one address, another port may be another machine.
    """
    located, before = vars_.get("ansible_port"), recorded.claimed_with
    if not (located and needs_ansible(located.value) and before and before.port) or instance.lost:
        return
    if before.port != instance.node.login.port:
        diagnostics.error(
            located.location,
            Text(
                "only Ansible can evaluate it, and {etcd:sshPort} is {port}, but {name} was reached"
                " at port {before}",
                port=instance.node.login.port,
                name=instance.name,
                before=before.port,
            ),
            "write the port itself, here or on the member's line",
        )
