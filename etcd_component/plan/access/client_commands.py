"""The commands that write the files of a cluster's clients, for advice."""

import shlex
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Self

from etcd_component.advice.clients import PATRONI, VIP_MANAGER
from etcd_component.advice.database_servers import DIRECTORY, INSTALL
from etcd_component.model.words import some_of
from etcd_component.plan.types import ClusterPlan, StackPlan

_DIRECTORIES = {PATRONI: DIRECTORY, VIP_MANAGER: "/etc/vip-manager"}
"""The manual has these directories for the files."""


@dataclass(frozen=True, slots=True)
class ClientCommands:
    """The names with which `etcd-cluster client` reaches one cluster."""

    stack: str = ""
    """Without it, the command takes the selected stack."""
    cluster: str = ""
    """It is empty for the only cluster of a stack."""

    @classmethod
    def of(cls, stack: StackPlan, plan: ClusterPlan) -> Self:
        """Return the commands for one cluster of an update."""
        names = {each.cluster for each in stack.previous.instances.values()}
        names |= {each.name for each in (*stack.run.declared, *stack.configuration.clusters)}
        return cls(stack.run.stack, plan.cluster.name if names - {plan.cluster.name} else "")

    def write(self, client: str, kind: str) -> str:
        """Return the command line that writes the files of a client."""
        words = [*filter(None, [self.stack]), client, f"./{client}"]
        words += ["--at", _DIRECTORIES[kind]] if kind in _DIRECTORIES else []
        words += ["--cluster", self.cluster] if self.cluster else []
        return shlex.join(["etcd-cluster", "client", *words])

    def install(self, clients: Sequence[str]) -> str:
        """Advise to give each Patroni the files of its client, of which there must be one."""
        first, *others = clients
        likewise = f"; likewise for {some_of(others)}" if others else ""
        return (
            f"write its files with `{self.write(first, PATRONI)}` (keep any other `--at` that you"
            f" use{likewise}), {INSTALL}"
        )


def clients_of_kind(plan: ClusterPlan, kind: str) -> list[str]:
    """Return the names of the declared clients of a kind."""
    return [each.name for each in plan.cluster.settings.clients if each.kind == kind]
