"""Warnings about valid values that most likely were meant as something else.

These are not errors, because a cluster may be running with such values. Only a decimal serial
number refuses an update, because it revokes nothing. No warning repeats a secret.
"""

import ipaddress
import re
from collections.abc import Iterable, Iterator, Sequence
from typing import Final

from etcd_component.advice.text import Text, either, parameter
from etcd_component.inventory.building.builder import ClusterBuilder, InstanceBuilder
from etcd_component.inventory.checks import pasted_values
from etcd_component.inventory.plaintext_secrets import DECLARED
from etcd_component.inventory.schema.former_variables import ADDRESSES
from etcd_component.inventory.schema.parameters import PARAMETERS
from etcd_component.inventory.stack_config import NAMESPACE, OBJECTS, SECRET_SETTINGS, StackSettings
from etcd_component.inventory.values import Located, as_list, format_value, is_switch, leaves, proxy
from etcd_component.inventory.values.age_keys import is_declined
from etcd_component.inventory.values.characters import find_slip
from etcd_component.inventory.values.references import is_unfilled
from etcd_component.model import Permission
from etcd_component.model.errors import Diagnostics

_REFERENCE: Final = re.compile(r"\$\{[A-Za-z_][\w .:/=?-]*\}|\$\([A-Za-z_][\w ./-]*\)")
"""A variable reference of a shell, envsubst, Pulumi ESC or a pipeline, anywhere in a text."""
_INSTEAD_OF_SECRET: Final = re.compile(
    r"\$[A-Z][A-Z0-9]*(_[A-Z0-9]+)+|\$[a-z]+(_[a-z]+)+|%[A-Z_]{3,}%|__[A-Z_]{3,}__"
    r"|<[A-Za-z _-]{3,}>|(?i:change[ _-]?me)|vault:.*|AAABA[\w+/=]{20,}"
    r"|.*(\{\{( [^{}]*|[A-Za-z_][\w.]* *([(|\[][^{}]*)?)\}\}|\{%[-+]? [^%]* [-+]?%\}).*"
)
"""A whole secret that may be a variable, a placeholder, ciphertext or a template, or be real."""
_SECRETS: Final = frozenset({*(each.name for each in DECLARED), *SECRET_SETTINGS, "access_key"})
_NAMESPACE_AND_SCOPE: Final = 2
_DECIMAL: Final = re.compile(r"[1-9][0-9]{17,}")
"""A serial number that looks decimal, because it has 18 or more digits and no letter.

A false match is rare: of random serial numbers with 18 hexadecimal digits, only one in 4,700 has no
letter.
"""


def check(clusters: Sequence[ClusterBuilder], diagnostics: Diagnostics) -> None:
    """Report placeholders, wildcards, decimal serial numbers and aliases in valid clusters."""
    # For each location, the last value wins. Put the cluster's variables last, because only they
    # have the values from `etcd:secrets` merged in.
    every = (vars_ for c in clusters for vars_ in (*(i.vars for i in c.instances), c.group.vars))
    written = {v.location: v for vars_ in every for name, v in vars_.items() if name in PARAMETERS}
    _warn_of_placeholders(written.values(), diagnostics)
    for cluster in clusters:
        _refuse_decimal_serials(cluster, diagnostics)
        for find in (_name_warnings, _permission_warnings, _no_proxy_warnings):
            for warning in find(cluster):
                diagnostics.warn(warning)
        for instance in cluster.instances:
            for warning in _address_warnings(instance):
                diagnostics.warn(warning)


def check_settings(settings: StackSettings, diagnostics: Diagnostics) -> None:
    """Warn of placeholders in the stack's settings, and in the shared defaults (`ETCD_SITE`)."""
    own = [
        Located(v, f"{NAMESPACE}:{key}") for key, v in settings.own.items() if key not in OBJECTS
    ]
    monitor = [settings.monitor] if settings.monitor else []
    _warn_of_placeholders((*own, *settings.context.defaults.values(), *monitor), diagnostics)
    if slip := find_slip(settings.context.runbook_url):
        # The state does not show whether it is new.
        pasted_values.report(f"{NAMESPACE}:etcd_runbook_url", slip, diagnostics, only_warns=True)


def _warn_of_placeholders(values: Iterable[Located], diagnostics: Diagnostics) -> None:
    for leaf in (each for located in values for each in leaves(located.value, located.location)):
        text, name = str(leaf.value), re.split(r"[.: ]", leaf.location)[-1]
        is_secret = name in _SECRETS or f"etcd_{name}" in _SECRETS
        if name == "passphrase" and is_declined(text):
            continue
        if is_secret and is_unfilled(text):
            # `plan.access.unfilled_secrets` reports it. A restore reports a wrong passphrase.
            continue
        is_no_secret = is_secret and (_INSTEAD_OF_SECRET.fullmatch(text) or is_switch(text))
        if _REFERENCE.search(text) or is_no_secret:
            diagnostics.warn(
                f"{leaf.location} looks like a placeholder or a reference, but nothing fills it in:"
                " this very text is used. If that is intended, ignore this; otherwise set the"
                " value itself"
            )


def _name_warnings(cluster: ClusterBuilder) -> Iterator[str]:
    """Yield a warning if a new cluster's name looks like a switch, such as `true`.

    An existing cluster gets no warning, because it cannot be renamed.
    """
    located = cluster.group.vars.get("etcd_cluster")
    if located and is_switch(located.value) and not cluster.previous.release:
        yield (
            f"{located.location} is the name of the cluster, not a switch: this creates a cluster"
            f" named {format_value(located.value)}, which cannot be renamed. Write a name"
            " such as etcd"
        )


def _permission_warnings(cluster: ClusterBuilder) -> Iterator[str]:
    settings, vars_ = cluster.settings, cluster.group.vars
    clients = (client.role for client in settings.clients)
    for name, roles in (("etcd_roles", settings.roles), ("etcd_clients", clients)):
        for role in roles:
            for permission in role.permissions:
                if advice := _permission_advice(permission, of_client=name == "etcd_clients"):
                    yield f"{vars_[name].location}.{role.name}: {advice}"


def _permission_advice(permission: Permission, *, of_client: bool) -> str:
    key = permission.key
    if "*" in key:
        prefix = re.sub(r"\.?\*+$", "", key.removeprefix("^"))
        # Suggest a prefix only for a trailing wildcard: for `/a/*/b`, the prefix `/a/` would grant
        # much more. Suggest none for a client's `key`, because vip-manager reads a single key.
        is_prefix = "*" not in prefix and not (of_client and permission.scope == "key")
        fix = f"the prefix {format_value(prefix)}" if is_prefix else "it without a wildcard"
        return (
            f"etcd has no wildcards, so the * of {format_value(key)} matches only a *. Write {fix}"
        )
    if of_client and permission.scope == "key":
        return _leader_key_advice(key)
    if permission.scope == "key" and key.endswith("/"):
        return (
            f"the key {format_value(key)} does not include the keys below it. Write it as a prefix"
        )
    return ""


def _leader_key_advice(key: str) -> str:
    """Return the advice for a key of vip-manager that is close to a leader key, but is none."""
    parts = [each for each in key.rstrip(",;").split("/") if each]
    # Any other key may be one that the user's own program writes.
    is_meant_for_patroni = key.endswith("/") or len(parts) == _NAMESPACE_AND_SCOPE
    if parts and parts[-1].lower() == "leader":
        is_meant_for_patroni = True
        parts.pop()
    # The second part is a scope, whatever its name.
    if parts[_NAMESPACE_AND_SCOPE:][-1:] == ["leader"]:
        parts.pop()
    meant = "/".join(["", *parts, "leader"])
    if not is_meant_for_patroni:
        return ""
    if len(parts) < _NAMESPACE_AND_SCOPE:
        return (
            f"vip-manager would watch {format_value(key)}, but a leader key has Patroni's namespace"
            " and scope. Write both, as in /service/main/leader"
        )
    if key == meant:
        return ""
    return (
        f"vip-manager watches one key, and Patroni never writes {format_value(key)}. Write {meant}"
    )


def _refuse_decimal_serials(cluster: ClusterBuilder, diagnostics: Diagnostics) -> None:
    located = cluster.group.vars.get("etcd_revoked")
    for serial in filter(_DECIMAL.fullmatch, as_list(located.value) if located else ()):
        assert located
        diagnostics.refuse_update(
            located.location,
            f"{serial} looks decimal, but is read as hexadecimal, so that certificate stays valid",
            f'write "{int(serial):X}"; if it is hexadecimal, put a colon between two of its digits',
        )


def _no_proxy_warnings(cluster: ClusterBuilder) -> Iterator[str]:
    if located := cluster.group.vars.get("etcd_no_proxy"):
        for entry in filter(proxy.is_pattern, proxy.entries(located.value)):
            yield (
                f"{located.location}: {format_value(entry)} is ignored, because a * may"
                " only begin a"
                " domain. Write the whole domain or a network, or delete it"
            )


def _address_warnings(builder: InstanceBuilder) -> Iterator[str]:
    """Yield a warning if the member's address seems to be only an alias for Ansible or SSH."""
    instance, node = builder.instance, builder.instance.node
    located = (builder.vars[name] for name in ADDRESSES if name in builder.vars)
    others = {ip: each.location for each in located if (ip := _machine_address(str(each.value)))}
    if instance.lost or not others.keys().isdisjoint({node.address, instance.listen_address}):
        return
    # If the member's address is an IP address, ignore the other family: a machine may have both an
    # IPv4 and an IPv6 address.
    rivals = [ip for ip in others if not node.is_ip or (":" in ip) == (":" in node.address)]
    if rivals:
        warning = Text(
            "{location} is ignored: the member's address is the key of its host, {key}. Write"
            " {address} as the key, and keep the address for SSH in {ansible_host}",
            location=others[rivals[0]],
            key=node.address,
            address=rivals[0],
        )
        if not node.is_ip:
            listen = parameter("etcd_listen_address", rivals[0])
            warning += Text("; or, if the name leads there, set {listen}", listen=listen)
        yield warning
    elif _is_alias(builder):
        yield Text(
            "{location}: {name} is the member's address, so all members and clients must resolve"
            " it, and etcd listens on all addresses. If it is only an alias, {fix}; otherwise set"
            " {etcd_listen_address}",
            location=builder.location,
            name=node.address,
            fix=either("write the address as the key", "pass the address"),
        )


def _machine_address(text: str) -> str:
    """Return the IP address in a variable; empty for `0.0.0.0`, loopback, Jinja or other text."""
    try:
        ip = ipaddress.ip_interface(text).ip
    except ValueError:
        return ""
    return "" if ip.is_unspecified or ip.is_loopback else str(ip)


def _is_alias(builder: InstanceBuilder) -> bool:
    """Return whether the address is a name without a domain, and SSH connects to another host."""
    instance, ssh_host = builder.instance, builder.vars.get("ansible_host")
    is_short = not instance.node.is_ip and "." not in instance.node.address
    dialed = str(ssh_host.value) if ssh_host else builder.ssh_host or instance.node.login.host
    return (
        is_short and dialed.strip().lower() != instance.node.address and not instance.listen_address
    )
