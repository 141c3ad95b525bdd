"""The types of Pulumi resources, as the state names them."""

from collections.abc import Mapping
from typing import Any, Final

PACKAGE: Final = "etcd-component:"
"""How the types of all our components begin."""
CLIENT: Final = "etcd-component:index:Client"
CLUSTER: Final = "etcd-component:index:Cluster"
DATA_DIRECTORY: Final = "etcd-component:index:DataDirectory"
FINAL_SNAPSHOT: Final = "etcd-component:index:FinalSnapshot"
INSTANCE: Final = "etcd-component:index:Instance"
MONITOR: Final = "etcd-component:index:Monitor"
PKI: Final = "etcd-component:index:Pki"
SAFEGUARD: Final = "etcd-component:index:Safeguard"
SERVERS: Final = "etcd-component:index:Servers"
TRANSPORT: Final = "etcd-component:index:Transport"

COMMAND_PLUGIN: Final = "command:"
PLUGINS: Final = (COMMAND_PLUGIN, "tls:")
"""The type prefixes of the Pulumi providers that this package uses.

`state/steps.py` says which of their resources run commands on machines.
"""

LOCAL_COMMAND: Final = "command:local:Command"
STASH: Final = "pulumi:index:Stash"

CERTIFICATE: Final = "tls:index/locallySignedCert:LocallySignedCert"
CA_CERTIFICATE: Final = "tls:index/selfSignedCert:SelfSignedCert"
PRIVATE_KEY: Final = "tls:index/privateKey:PrivateKey"


def of_urn(urn: str) -> str:
    """Return the type of a resource; empty if there is no URN."""
    return "".join(urn.split("::")[2:3]).rpartition("$")[2]


def is_within(urn: str, parent: str) -> bool:
    """Return whether a resource belongs to a component of the type `parent`, by its URN."""
    return f"{parent}$" in urn


def is_foreign(resource: Mapping[str, Any]) -> bool:
    """Return whether an exported resource is the user's own, and not a component or provider."""
    kind = resource["type"]
    if not resource.get("custom") or kind.startswith("pulumi:providers:"):
        return False
    inside = is_within(resource["urn"], CLUSTER) or is_within(resource["urn"], MONITOR)
    return not (inside and kind.startswith((*PLUGINS, STASH)))
