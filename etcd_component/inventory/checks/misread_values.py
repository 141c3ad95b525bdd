"""Warnings about valid values that most likely were meant as something else.

They are no errors, because a cluster may run with them. None repeats a secret.
"""

import re
from collections.abc import Iterable, Iterator, Sequence
from typing import Final

from etcd_component.advice.text import Text, either
from etcd_component.inventory.building.builder import ClusterBuilder, InstanceBuilder
from etcd_component.inventory.plaintext_secrets import DECLARED
from etcd_component.inventory.schema.parameters import ADDRESSES, PARAMETERS
from etcd_component.inventory.stack_config import NAMESPACE, OBJECTS, SECRET_SETTINGS, StackSettings
from etcd_component.inventory.values import Located, leaves, shown
from etcd_component.model import Permission
from etcd_component.model.errors import Diagnostics

_REFERENCE: Final = re.compile(r"\$\{[A-Za-z_][\w.:/=?-]*\}|\$\([A-Za-z_][\w ./-]*\)")
"""Of a shell, envsubst, Pulumi ESC or a pipeline, anywhere in a text."""
_INSTEAD_OF_SECRET: Final = re.compile(
    r"\$[A-Z][A-Z0-9]*(_[A-Z0-9]+)+|\$(PASSWORD|PASSPHRASE|SECRET)|%[A-Z_]{3,}%|<[A-Za-z _-]{3,}>"
    r"|\[secret\]|(?i:change[ _-]?me)|Calling __str__ on an Output.*"
    r"|(op://|ref\+\w+://|vault:|secretref:|arn:aws:secretsmanager:|\$ANSIBLE_VAULT;|ENC\[).*"
    r"|v1:[\w+/=]{16}:[\w+/=]{22,}|AAABA[\w+/=]{20,}",
    re.DOTALL,
)
"""A whole secret that is a variable, a placeholder, a reference to a vault, or ciphertext."""
_SECRETS: Final = frozenset({*(each.name for each in DECLARED), *SECRET_SETTINGS, "access_key"})
_DECIMAL: Final = re.compile(r"[1-9][0-9]{19,}")
"""Of random serial numbers with 20 hexadecimal digits, one in 12,000 has no letter."""


def check(clusters: Sequence[ClusterBuilder], diagnostics: Diagnostics) -> None:
    """Warn of placeholders, wildcards, decimal serial numbers and aliases in valid clusters."""
    # A cluster's own variables come last: they have the stack's secrets.
    every = (vars_ for c in clusters for vars_ in (*(i.vars for i in c.instances), c.group.vars))
    written = {v.location: v for vars_ in every for name, v in vars_.items() if name in PARAMETERS}
    _warn_of_placeholders(written.values(), diagnostics)
    for cluster in clusters:
        for warning in (*_of_permissions(cluster), *_of_serials(cluster)):
            diagnostics.warn(warning)
        for instance in cluster.instances:
            for warning in _of_address(instance):
                diagnostics.warn(warning)


def check_settings(settings: StackSettings, diagnostics: Diagnostics) -> None:
    """Warn of placeholders in the stack's settings, and in the defaults of the site file."""
    own = [
        Located(v, f"{NAMESPACE}:{key}") for key, v in settings.own.items() if key not in OBJECTS
    ]
    monitor = [settings.monitor] if settings.monitor else []
    _warn_of_placeholders((*own, *settings.context.defaults.values(), *monitor), diagnostics)


def _warn_of_placeholders(values: Iterable[Located], diagnostics: Diagnostics) -> None:
    for leaf in (each for located in values for each in leaves(located.value, located.location)):
        text, name = str(leaf.value), re.split(r"[.: ]", leaf.location)[-1]
        is_secret = name in _SECRETS or f"etcd_{name}" in _SECRETS
        if _REFERENCE.search(text) or (is_secret and _INSTEAD_OF_SECRET.fullmatch(text)):
            diagnostics.warn(
                f"{leaf.location} looks like a placeholder or a reference, but nothing fills it in:"
                " this very text is used. Set the value itself"
            )


def _of_permissions(cluster: ClusterBuilder) -> Iterator[str]:
    settings, vars_ = cluster.settings, cluster.group.vars
    clients = (client.role for client in settings.clients)
    for name, roles in (("etcd_roles", settings.roles), ("etcd_clients", clients)):
        for role in roles:
            for advice in filter(None, map(_of_permission, role.permissions)):
                yield f"{vars_[name].location}.{role.name}: {advice}"


def _of_permission(permission: Permission) -> str:
    key = permission.key
    if "*" in key:
        prefix = re.split(r"\.?\*", key.removeprefix("^"))[0]
        return (
            f"etcd has no wildcards, so the * of {shown(key)} matches only a *. Write"
            f" the prefix {shown(prefix)}"
        )
    if permission.scope == "key" and key.endswith("/"):
        return f"the key {shown(key)} does not include the keys below it. Write it as a prefix"
    if key != key.strip():
        return f"the spaces at the ends of {shown(key)} are part of the key. Delete them"
    return ""


def _of_serials(cluster: ClusterBuilder) -> Iterator[str]:
    located = cluster.group.vars.get("etcd_revoked")
    for serial in filter(_DECIMAL.fullmatch, located.value if located else ()):
        assert located
        yield (
            f"{located.location}: {serial} looks decimal, but is read as hexadecimal, so that"
            f' certificate stays valid. Write "{int(serial):X}"; if it is hexadecimal, put a colon'
            " between two of its digits"
        )


def _of_address(builder: InstanceBuilder) -> Iterator[str]:
    """A warning if the member's address is only a name for Ansible."""
    instance, node = builder.instance, builder.instance.node
    others = [builder.vars[name] for name in sorted(ADDRESSES & builder.vars.keys())]
    used = {node.address, instance.listen_address}
    if instance.lost or any(str(each.value).lower() in used for each in others):
        return
    # Jinja there usually yields the host's own address.
    if others := [each for each in others if "{{" not in each.value]:
        yield Text(
            "{location} is ignored: the member's address is the key of its host, {key}. Write"
            " {address} as the key, and keep the address for SSH in {ansible_host}",
            location=others[0].location,
            key=node.address,
            address=others[0].value,
        )
    elif _is_alias(builder):
        yield Text(
            "{location}: {name} is the member's address, so all members and clients must resolve"
            " it, and etcd listens on all addresses. If it is only an alias, {fix}; otherwise set"
            " {etcd_listen_address}",
            location=builder.location,
            name=node.address,
            fix=either("write the address as the key", "pass the address"),
        )


def _is_alias(builder: InstanceBuilder) -> bool:
    """Whether it has a name without a domain, but SSH needs an IP address."""
    instance, ssh_host = builder.instance, builder.vars.get("ansible_host")
    is_short = not instance.node.is_ip and "." not in instance.node.address
    is_ip = ssh_host is not None and re.fullmatch(r"[\d.]+|.*:.*", str(ssh_host.value)) is not None
    return is_short and is_ip and not instance.listen_address
