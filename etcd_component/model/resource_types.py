"""The types of Pulumi resources, as the state names them."""

from typing import Final

CLIENT: Final = "etcd-component:index:Client"
CLUSTER: Final = "etcd-component:index:Cluster"
DATA_DIRECTORY: Final = "etcd-component:index:DataDirectory"
FINAL_SNAPSHOT: Final = "etcd-component:index:FinalSnapshot"
INSTANCE: Final = "etcd-component:index:Instance"
MONITOR: Final = "etcd-component:index:Monitor"
PKI: Final = "etcd-component:index:Pki"
SAFEGUARD: Final = "etcd-component:index:Safeguard"

COMMAND: Final = "command:remote:Command"
COPY: Final = "command:remote:CopyToRemote"
STASH: Final = "pulumi:index:Stash"

CERTIFICATE: Final = "tls:index/locallySignedCert:LocallySignedCert"
CA_CERTIFICATE: Final = "tls:index/selfSignedCert:SelfSignedCert"
PRIVATE_KEY: Final = "tls:index/privateKey:PrivateKey"


def is_within(urn: str, parent: str) -> bool:
    """Whether a resource belongs to a component of the type `parent`, by its URN."""
    return f"{parent}$" in urn
