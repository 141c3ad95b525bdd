"""The cluster model: frozen dataclasses without side effects. It imports only `etcd_api`."""

from etcd_component.etcd_api.quorum import quorum
from etcd_component.model.backup import AgeKey, Backup, BackupTarget, Restore, StoreKind
from etcd_component.model.cluster import Cluster, Instance, Node
from etcd_component.model.defrag import Defrag
from etcd_component.model.errors import ConfigurationError, InvalidInventory
from etcd_component.model.login import Login
from etcd_component.model.monitor import Monitor
from etcd_component.model.rbac import ROOT, Client, Kind, Permission, Role, User
from etcd_component.model.settings import EXTERNAL, Authority, Settings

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
    "Instance",
    "InvalidInventory",
    "Kind",
    "Login",
    "Monitor",
    "Node",
    "Permission",
    "Restore",
    "Role",
    "Settings",
    "StoreKind",
    "User",
    "quorum",
]
