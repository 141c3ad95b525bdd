"""Advice that names the commands with which a user writes the files of a cluster's clients.

A client's files hold its endpoints, login and certificates. If the client has `hosts`, the update
writes (delivers) the files there. Otherwise the user installs them by hand.
"""

import shlex
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Self

from etcd_component.advice.clients import PATRONI, VIP_MANAGER
from etcd_component.advice.database_servers import AFTER_LEADER, DIRECTORY, INSTALL
from etcd_component.advice.remedy import mention
from etcd_component.advice.text import Text, join
from etcd_component.plan.delivery import coverage
from etcd_component.plan.types import ClusterPlan, StackPlan
from etcd_component.shared.patroni.scope import Scope
from etcd_component.text.words import some_of

_DIRECTORIES = {PATRONI: DIRECTORY, VIP_MANAGER: "/etc/vip-manager"}
"""The directory of the files for each kind of client, as the manual gives it."""
_REDELIVER = Text(
    "undo this edit, run {pulumi:up} until it names no server, restart Patroni in a pause if it was"
    " started with other endpoints, and repeat the edit"
)


@dataclass(frozen=True, slots=True)
class ClientCommands:
    """The stack and cluster that advice passes to the commands for clients."""

    stack: str = ""
    """The stack's name. If it is empty, the command uses the selected stack."""
    cluster: str = ""
    """The cluster's name; empty for the only cluster of a stack."""

    @classmethod
    def from_plan(cls, stack: StackPlan, plan: ClusterPlan) -> Self:
        """Return the commands for one cluster of an update."""
        names = {each.cluster for each in stack.previous.instances.values()}
        names |= {each.name for each in (*stack.run.declared, *stack.configuration.clusters)}
        return cls(stack.run.stack, plan.cluster.name if names - {plan.cluster.name} else "")

    def write_command(self, client: str, kind: str) -> str:
        """Return the command line that writes the files of a client."""
        words = [*filter(None, [self.stack]), client, f"./{client}"]
        words += ["--at", _DIRECTORIES[kind]] if kind in _DIRECTORIES else []
        words += ["--cluster", self.cluster] if self.cluster else []
        return shlex.join(["etcd-cluster", "client", *words])

    def confirm_command(self, client: str) -> str:
        """Return the command line by which the user reports a client's files as replaced."""
        words = [*filter(None, [self.stack]), client]
        words += ["--cluster", self.cluster] if self.cluster else []
        return shlex.join(["etcd-cluster", "client-replaced", *words])

    def install_advice(self, clients: Sequence[str]) -> str:
        """Return advice to give each Patroni its client's files. `clients` must not be empty."""
        first, *others = clients
        likewise = f"; likewise for {some_of(others)}" if others else ""
        return Text(
            "write its files with {write} (keep any other `--at` that you use{likewise}),"
            " {install}",
            write=mention(self.write_command(first, PATRONI)),
            likewise=likewise,
            install=INSTALL,
        )

    def renewal_advice(self, plan: ClusterPlan, scopes: Sequence[Scope]) -> str:
        """Return advice to replace the certificates on the database servers of `scopes`."""
        clients = [
            each.name
            for each in plan.cluster.settings.clients
            if each.kind == PATRONI
            and not each.delivery
            and any(s.prefix.startswith(each.permission.key) for s in scopes)
        ]
        own = "replace the files that `cacert`, `cert` and `key` name on each database server"
        by_hand = self.install_advice(clients) if clients else own
        steps = (
            _REDELIVER if coverage.delivering_clients(plan, s.prefix) else by_hand for s in scopes
        )
        words = "for Patroni, " + join("; also ", dict.fromkeys(steps))
        if subject := name_vip_manager(plan, scopes, only_by_hand=True):
            words += f". {subject} needs its current files too, and a restart, {AFTER_LEADER}"
        return words


def name_vip_manager(
    plan: ClusterPlan, scopes: Sequence[Scope], *, only_by_hand: bool = False
) -> str:
    """Return how a message names vip-manager, or "" if none serves these Patroni scopes.

    With `only_by_hand`, also return "" if the update delivers the files of every such client.
    """
    settings = plan.cluster.settings
    prefixes = tuple(each.prefix for each in scopes)
    managers = (each for each in settings.clients if each.kind == VIP_MANAGER)
    if own := [each for each in managers if each.permission.key.startswith(prefixes)]:
        return "" if only_by_hand and all(each.delivery for each in own) else VIP_MANAGER
    return f"Any {VIP_MANAGER}" if settings.pigsty_paths or plan.adoption else ""


def clients_of_kind(plan: ClusterPlan, kind: str) -> list[str]:
    """Return the names of the declared clients of a kind."""
    return [each.name for each in plan.cluster.settings.clients if each.kind == kind]


def recipients(plan: ClusterPlan) -> str:
    """Name the clients that need new files by hand; empty if the update delivers to all."""
    settings, delivered = plan.cluster.settings, plan.delivery.clients
    if not delivered:
        return "all clients"
    has_others = settings.users or settings.pigsty_paths or plan.adoption
    return "the clients without `hosts`" if has_others or delivered != settings.clients else ""
