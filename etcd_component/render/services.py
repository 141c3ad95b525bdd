"""Which optional services, such as the backup timer, an instance needs.

Each service has a module in this folder.
"""

import importlib
from typing import Protocol, cast

from etcd_component.model import Cluster, Instance
from etcd_component.render.service_input import ServiceInput
from etcd_component.shared.machine.node_services import SERVICES, NodeService


class Renderer(Protocol):
    """The interface of a service's module, which is named after it with `_` in place of `-`."""

    def is_due(self, cluster: Cluster, instance: Instance, /) -> bool:
        """Return whether the instance is to have the service."""

    def step_input(self, cluster: Cluster, instance: Instance, /) -> ServiceInput:
        """Return the input of the service's step.

        A service without a `moment` lacks this function.
        """


def renderer(service: NodeService) -> Renderer:
    """Return the module of a service."""
    module = service.name.replace("-", "_")
    return cast("Renderer", importlib.import_module(f"etcd_component.render.{module}"))


def list_due(cluster: Cluster, instance: Instance) -> list[NodeService]:
    """Return the services that an instance is to have."""
    return [each for each in SERVICES if renderer(each).is_due(cluster, instance)]


def preflight_flags(cluster: Cluster, instance: Instance) -> list[tuple[str, str]]:
    """Return the flags that make a preflight check that the services' unit names are free."""
    return [("--service", each.name) for each in list_due(cluster, instance) if each.units]
