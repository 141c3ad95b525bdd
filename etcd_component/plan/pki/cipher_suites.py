"""The refusal of cipher suites that the members' ECDSA certificates cannot serve.

No trial would show that fault: the agent and the peers use TLS 1.3, which ignores the setting.
"""

from collections.abc import Iterator

from etcd_component.advice.codes import Coded
from etcd_component.advice.message import Message
from etcd_component.advice.remedy import Edit, EditKind, Remedy
from etcd_component.model import Cluster
from etcd_component.plan.types import ClusterPlan
from etcd_component.render import yaml_text


def refuse_only_rsa(plan: ClusterPlan) -> Iterator[Message]:
    """Refuse a list of only RSA suites if it may cut off a client.

    If this check does not refuse such a list, the validation of the inventory still warns of it.
    """
    settings = plan.cluster.settings
    may_have_clients = settings.adopt or plan.previous.members
    lacks_tls_1_3 = settings.options.get("tls-max-version") == "TLS1.2"
    is_new_fault = _refuses_clients(plan.cluster) and not _was_only_rsa(plan)
    if is_new_fault and (may_have_clients or lacks_tls_1_3):
        yield Message.refusal(
            plan.place,
            Coded(
                "cipher-suites-only-rsa",
                "cipher-suites allows only RSA, but the members get certificates with ECDSA keys,"
                " so clients with TLS 1.2 would be refused",
            ),
            Remedy(
                "add TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256 to cipher-suites in {options}",
                options=Edit("etcd_options", EditKind.SET),
            ),
        )


def _refuses_clients(cluster: Cluster) -> bool:
    settings = cluster.settings
    return _is_only_rsa(settings.options.get("cipher-suites")) and not settings.keeps_certificates


def _was_only_rsa(plan: ClusterPlan) -> bool:
    # Adopted members may still have their RSA certificates, with which the list has worked so far.
    # So always treat the fault as new for them.
    if plan.cluster.settings.adopt or plan.previous.adoption.found:
        return False
    config = plan.previous.etcd_config(plan.cluster.voters)
    return bool(config) and _is_only_rsa(yaml_text.load(config).get("cipher-suites"))


def _is_only_rsa(suites: object) -> bool:
    return "_RSA_" in str(suites) and "_ECDSA_" not in str(suites)
