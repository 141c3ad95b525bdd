"""Installing, listing and removing a node's optional services, such as the backup timer.

`SERVICES` only names each service's module. That module decides which files are ours, and how to
remove them.
"""

from __future__ import annotations

import importlib
from typing import TYPE_CHECKING, Any, Protocol, cast

from etcd_component.agent.member.units import unit_names
from etcd_component.agent.runtime import node_state
from etcd_component.shared.io.output import say
from etcd_component.shared.machine.node_services import SERVICES, NodeService

if TYPE_CHECKING:
    from etcd_component.agent.runtime.frame import Run
    from etcd_component.agent.runtime.options import RemovableOptions
    from etcd_component.shared.machine.paths import Paths


class Installer(Protocol):
    """The functions of a service's module. Each may run again after an interruption."""

    def install(self, run: Run[Any]) -> None:
        """Install or update the service. Raises Refusal.

        The caller has checked that no other unit has the name of one of the service's units.
        """

    def is_installed(self, paths: Paths) -> bool:
        """Return whether this agent has installed any part of the service."""

    def uninstall(self, paths: Paths) -> None:
        """Undo the installation, if any, and leave alone what is not ours. Raises Refusal."""


def installer(service: NodeService) -> Installer:
    """Return the module of a service."""
    return cast("Installer", importlib.import_module(f"etcd_component.agent.{service.module}"))


def run(run: Run[RemovableOptions]) -> None:
    """Install the service of this command; with --remove, remove it. Raises Refusal."""
    (service,) = (each for each in SERVICES if each.command == run.word)
    paths = run.paths
    fields = {"cluster": paths.cluster, "name": run.options.name}
    if not run.options.remove:
        unit_names.require_none(unit_names.service_conflicts(paths, service))
        installer(service).install(run)
    elif service.kept and node_state.read(paths).is_taken_over:
        say(service.kept.format(**fields))
    else:
        installer(service).uninstall(paths)
        say(service.removed.format(**fields))


def list_installed(paths: Paths) -> tuple[str, ...]:
    """Return the names of the services that are installed, even if only in part."""
    return tuple(each.name for each in SERVICES if installer(each).is_installed(paths))


def remove_all(paths: Paths) -> None:
    """Remove all services. Raises Refusal."""
    for service in SERVICES:
        installer(service).uninstall(paths)
