"""The values that the last update was given, for a preview that does not know today's. Pure."""

import json
from collections.abc import Mapping
from typing import Any

from etcd_component.model import Login, resource_names, resource_types
from etcd_component.model.decoding import from_json
from etcd_component.model.zones import Zones
from etcd_component.shared.io.proxy import LOGIN_NAME
from etcd_component.state.last_update import LastUpdate


def login(previous: LastUpdate, owner: str) -> Login | None:
    """The login on the machine of an instance or a monitor."""
    command = previous.step(owner, "node")
    return command.login if command else None


def first_login(previous: LastUpdate, owner: str) -> Login | None:
    """That of the first step on the machine, which an interrupted update may have changed alone."""
    command = previous.step(owner, "login")
    return command.login if command else None


def password(previous: LastUpdate, cluster: str, user: str) -> str | None:
    """The password of a declared user or client."""
    lines = previous.stdin(f"{cluster}-user-{user}").splitlines()
    return str(json.loads(lines[-1])["password"]) if lines else None


def backup(previous: LastUpdate, cluster: str) -> Mapping[str, Any]:
    """The settings of `render.backup`, keys included; empty without backups."""
    for instance in previous.of_cluster(cluster):
        command = previous.step(instance.name, "backup")
        if command and command.stdin and not instance.lost:
            return dict(json.loads(command.stdin))
    return {}


def backup_settings(previous: LastUpdate, cluster: str) -> Mapping[str, Any]:
    """Those of `render.desired_state`, which a state shows without its secrets; may be empty."""
    return _desired(previous, cluster, "backup")


def zones(previous: LastUpdate, cluster: str) -> Zones:
    """The zones of the instances and of the leader."""
    return from_json(Zones, _desired(previous, cluster, "zones"))


def preferred_leaders(previous: LastUpdate, instance: str) -> list[str] | None:
    """The voters that its node prefers in handovers; None without a leader's zone."""
    if not previous.step(instance, "leader-zone"):
        return None
    return list(previous.result(instance, "leader-zone").voters)


def _desired(previous: LastUpdate, cluster: str, key: str) -> Mapping[str, Any]:
    desired = previous.outputs.get((resource_types.CLUSTER, cluster), {}).get("desired")
    return (desired.get(key) if isinstance(desired, Mapping) else None) or {}


def proxy(previous: LastUpdate, cluster: str) -> Mapping[str, Any]:
    """The proxy's `url`, and the hosts that are `exempt`; empty without a proxy."""
    return _desired(previous, cluster, "proxy")


def proxy_login(previous: LastUpdate, cluster: str) -> str | None:
    """`user:password`; empty if the proxy had none, and None if the state does not show that."""
    for target in backup(previous, cluster).get("targets", {}).values():
        if "proxy_login" in target:
            return str(target["proxy_login"])
    for instance in previous.present(cluster):
        command = previous.step(instance, "binary")
        if command and command.stdin and previous.result(instance, "binary").method == "archive":
            logins = map(json.loads, command.stdin.splitlines())
            return next((each["password"] for each in logins if each["name"] == LOGIN_NAME), "")
    return None


def ca_cert(previous: LastUpdate, cluster: str) -> str | None:
    """PEM of the external CA: the trusted ones without those that were generated."""
    bundle = previous.text_output(resource_types.PKI, cluster, "bundle")
    for each in previous.resources:
        # A program may make its own CA with a resource of the same type.
        if resource_types.is_within(each.urn, resource_types.PKI):
            bundle = bundle.replace(previous.text_output(each.kind, each.name, "certPem"), "")
    return bundle.strip() or None


def ca_key(previous: LastUpdate, certificates: str) -> str | None:
    """The key of the CA among `certificates` (PEM) that has signed for a cluster."""
    text = "".join(certificates.split())
    for name in previous.names(resource_types.CERTIFICATE):
        chain = previous.output(resource_types.CERTIFICATE, name, "caCertPem")
        key = previous.output(resource_types.CERTIFICATE, name, "caPrivateKeyPem")
        if isinstance(key, str) and "".join(chain.partition("-----END")[0].split()) in text:
            return key
    return None


def certified_names(previous: LastUpdate, instance: str) -> set[str]:
    """The DNS names and IP addresses in a member's certificate; empty without one."""
    pem = previous.text_output(resource_types.CERTIFICATE, instance, "certRequestPem")
    if not pem:
        return set()
    # The import takes a tenth of a second.
    from cryptography import x509

    try:
        extensions = x509.load_pem_x509_csr(pem.encode()).extensions
        names = extensions.get_extension_for_class(x509.SubjectAlternativeName).value
    except (ValueError, x509.ExtensionNotFound):
        return set()
    return {str(name.value) for name in names}


def cert_names(previous: LastUpdate, instance: str) -> set[str]:
    """The names in a member's certificate besides those that it always has."""
    recorded = previous.instances.get(instance)
    if recorded is None:
        return set()
    always = {instance, recorded.cluster, recorded.address, "localhost", "127.0.0.1", "::1"}
    return certified_names(previous, instance) - always


def monitor_address(previous: LastUpdate) -> str | None:
    """The address of the monitor's machine."""
    for name in previous.commands:
        owner = resource_names.owner_of(name, "login")
        if owner.startswith(f"{resource_names.MONITOR}-") and owner not in previous.instances:
            return resource_names.address_of_monitor(owner)
    return None
