"""Cipher suites that the certificates of the members cannot serve. Pure.

No trial shows this: the agent and the peers use TLS 1.3, which ignores the setting.
"""

from collections.abc import Iterator

from etcd_component.advice.remedy import Change, Edit, Remedy
from etcd_component.model import Cluster
from etcd_component.render import yaml_text
from etcd_component.shared.machine.finding import Finding
from etcd_component.state.records.cluster import ClusterRecord

_ONLY_RSA = Finding(
    "cipher-suites allows only RSA, but the members get certificates with ECDSA keys, so clients"
    " with TLS 1.2 would be refused",
    Remedy(
        "add TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256 to cipher-suites in {options}",
        options=Edit("etcd_options", Change.SET),
    ),
)


def problems(previous: ClusterRecord, cluster: Cluster) -> Iterator[Finding]:
    """The problem, if the update may cut somebody off. Other clusters only get a warning."""
    settings = cluster.settings
    may_have_clients = settings.adopt or previous.members
    lacks_tls_1_3 = settings.options.get("tls-max-version") == "TLS1.2"
    is_new_fault = _refuses_clients(cluster) and not _did_before(previous, cluster)
    if is_new_fault and (may_have_clients or lacks_tls_1_3):
        yield _ONLY_RSA


def _refuses_clients(cluster: Cluster) -> bool:
    settings = cluster.settings
    return _is_only_rsa(settings.options.get("cipher-suites")) and not settings.keeps_certificates


def _did_before(previous: ClusterRecord, cluster: Cluster) -> bool:
    # Adopted members may still have their RSA certificates.
    if cluster.settings.adopt or previous.adoption.found:
        return False
    config = previous.etcd_config(cluster.voters)
    return bool(config) and _is_only_rsa(yaml_text.load(config).get("cipher-suites"))


def _is_only_rsa(suites: object) -> bool:
    return "_RSA_" in str(suites) and "_ECDSA_" not in str(suites)
