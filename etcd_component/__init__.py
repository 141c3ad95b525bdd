"""etcd clusters on plain Linux machines, as Pulumi resources."""

import importlib
from typing import TYPE_CHECKING, Any, Final

if TYPE_CHECKING:
    from etcd_component.model import Cluster, InvalidInventory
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
    from etcd_component.resources.components.cluster import EtcdCluster
    from etcd_component.resources.components.entry_point import run_as_main
    from etcd_component.resources.components.monitor import Monitor, MonitorArgs
    from etcd_component.resources.components.program import ReviewedStack, load, run_stack

__all__ = [
    "BackupArgs",
    "BackupTargetArgs",
    "ClientArgs",
    "Cluster",
    "DefragArgs",
    "EtcdCluster",
    "EtcdClusterArgs",
    "InvalidInventory",
    "Monitor",
    "MonitorArgs",
    "MonitorSettingsArgs",
    "NodeArgs",
    "PermissionArgs",
    "RestoreArgs",
    "ReviewedStack",
    "ServerArgs",
    "SshArgs",
    "UserArgs",
    "load",
    "run_as_main",
    "run_stack",
]

_MODULES: Final = {
    **{name: "resources.components.args" for name in __all__ if name.endswith("Args")},
    "EtcdCluster": "resources.components.cluster",
    "Monitor": "resources.components.monitor",
    "MonitorArgs": "resources.components.monitor",
    "ReviewedStack": "resources.components.program",
    "load": "resources.components.program",
    "run_as_main": "resources.components.entry_point",
    "run_stack": "resources.components.program",
}


def __getattr__(name: str) -> Any:
    """Import a name on first use, so that `etcd-cluster` starts without loading Pulumi's SDK."""
    if name not in __all__:
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    module = importlib.import_module(f"{__name__}.{_MODULES.get(name, 'model')}")
    return getattr(module, name)
