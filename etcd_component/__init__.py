"""etcd clusters on plain Linux machines, as Pulumi resources."""

import importlib
from typing import TYPE_CHECKING, Any, Final

if TYPE_CHECKING:
    from etcd_component.model import (
        Cluster,
        ConfigurationError,
        Instance,
        InvalidInventory,
        Node,
        Settings,
    )
    from etcd_component.resources.args import (
        BackupArgs,
        BackupTargetArgs,
        ClientArgs,
        DefragArgs,
        EtcdClusterArgs,
        MonitorSettingsArgs,
        NodeArgs,
        PermissionArgs,
        RestoreArgs,
        SshArgs,
        UserArgs,
    )
    from etcd_component.resources.cluster import EtcdCluster, by_cluster
    from etcd_component.resources.monitor import Monitor, MonitorArgs
    from etcd_component.resources.program import load, run_stack
    from etcd_component.resources.review import Review
    from etcd_component.resources.run import read_state

__all__ = [
    "BackupArgs",
    "BackupTargetArgs",
    "ClientArgs",
    "Cluster",
    "ConfigurationError",
    "DefragArgs",
    "EtcdCluster",
    "EtcdClusterArgs",
    "Instance",
    "InvalidInventory",
    "Monitor",
    "MonitorArgs",
    "MonitorSettingsArgs",
    "Node",
    "NodeArgs",
    "PermissionArgs",
    "RestoreArgs",
    "Review",
    "Settings",
    "SshArgs",
    "UserArgs",
    "by_cluster",
    "load",
    "read_state",
    "run_stack",
]

_MODULES: Final = {
    **{name: "resources.args" for name in __all__ if name.endswith("Args")},
    "EtcdCluster": "resources.cluster",
    "Monitor": "resources.monitor",
    "MonitorArgs": "resources.monitor",
    "Review": "resources.review",
    "by_cluster": "resources.cluster",
    "load": "resources.program",
    "run_stack": "resources.program",
    "read_state": "resources.run",
}


def __getattr__(name: str) -> Any:
    """Import a name when it is first used: the command line must not wait for Pulumi's SDK."""
    if name == "Mistake":
        importlib.import_module(f"{__name__}.model.deprecated").warn(name, "ConfigurationError")
        return __getattr__("ConfigurationError")
    if name not in __all__:
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    module = importlib.import_module(f"{__name__}.{_MODULES.get(name, 'model')}")
    return getattr(module, name)
