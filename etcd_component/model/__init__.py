"""The cluster model: frozen dataclasses without side effects.

Of this package's other folders, the model imports only `advice` (the wording of messages) and
`etcd_api` (facts about etcd and its versions).
"""

from etcd_component.etcd_api.auth import ROOT
from etcd_component.etcd_api.quorum import quorum
from etcd_component.model.backup import AgeKey, Backup, BackupTarget, Restore, StoreKind
from etcd_component.model.cluster import Cluster, Instance
from etcd_component.model.defrag import Defrag
from etcd_component.model.delivery import Delivery
from etcd_component.model.errors import ConfigurationError, InvalidInventory
from etcd_component.model.login import Login
from etcd_component.model.monitor import Monitor
from etcd_component.model.node import Node
from etcd_component.model.rbac import (
    Client,
    Kind,
    Permission,
    PermissionType,
    Role,
    Scope,
    User,
)
from etcd_component.model.settings import (
    EXTERNAL,
    Authority,
    Install,
    Metrics,
    Settings,
    Token,
    Unmanaged,
)

__all__ = [
    "EXTERNAL",
    "ROOT",
    "AgeKey",
    "Authority",
    "Backup",
    "BackupTarget",
    "Client",
    "Cluster",
    "ConfigurationError",
    "Defrag",
    "Delivery",
    "Install",
    "Instance",
    "InvalidInventory",
    "Kind",
    "Login",
    "Metrics",
    "Monitor",
    "Node",
    "Permission",
    "PermissionType",
    "Restore",
    "Role",
    "Scope",
    "Settings",
    "StoreKind",
    "Token",
    "Unmanaged",
    "User",
    "quorum",
]
