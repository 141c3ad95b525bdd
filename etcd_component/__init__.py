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
    from etcd_component.resources.components.args import (
        BackupArgs,
        BackupTargetArgs,
        ClientArgs,
        DefragArgs,
        EtcdClusterArgs,
        MonitorSettingsArgs,
        NodeArgs,
        PermissionArgs,
        RestoreArgs,
        ServerArgs,
        SshArgs,
        UserArgs,
    )
    from etcd_component.resources.components.cluster import EtcdCluster, by_cluster
    from etcd_component.resources.components.entry_point import run_as_main
    from etcd_component.resources.components.monitor import Monitor, MonitorArgs
    from etcd_component.resources.components.program import ReviewedStack, load, run_stack
    from etcd_component.resources.engine.run import read_state
    from etcd_component.resources.review.phases import Review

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
    "ReviewedStack",
    "ServerArgs",
    "Settings",
    "SshArgs",
    "UserArgs",
    "by_cluster",
    "load",
    "read_state",
    "run_as_main",
    "run_stack",
]

_MODULES: Final = {
    **{name: "resources.components.args" for name in __all__ if name.endswith("Args")},
    "EtcdCluster": "resources.components.cluster",
    "Monitor": "resources.components.monitor",
    "MonitorArgs": "resources.components.monitor",
    "Review": "resources.review.phases",
    "ReviewedStack": "resources.components.program",
    "by_cluster": "resources.components.cluster",
    "load": "resources.components.program",
    "run_as_main": "resources.components.entry_point",
    "run_stack": "resources.components.program",
    "read_state": "resources.engine.run",
}


def __getattr__(name: str) -> Any:
    """Import a name on first use, so that `etcd-cluster` starts without loading Pulumi's SDK."""
    # The import of a subpackage asks here first, so a look into `deprecated.NAMES` would make each
    # of them load the model.
    if name == "Mistake":
        importlib.import_module(f"{__name__}.model.deprecated").warn(name, "ConfigurationError")
        return __getattr__("ConfigurationError")
    if name not in __all__:
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    module = importlib.import_module(f"{__name__}.{_MODULES.get(name, 'model')}")
    return getattr(module, name)
