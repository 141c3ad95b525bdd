"""Read-only inspection of the machines that run etcd's clients, for the checks before an update.

A client lists these servers in `hosts`.
"""

import threading
import time
from collections import defaultdict, deque
from collections.abc import Iterable
from dataclasses import replace
from typing import Final

from etcd_component.model import Client, Node, resource_names
from etcd_component.plan.delivery import early_edits, invalidations
from etcd_component.plan.types import ClusterPlan, StackPlan
from etcd_component.render.client_files import ClientBundle
from etcd_component.render.delivery import request
from etcd_component.shared.io.parallel import MOST_AT_ONCE, for_each
from etcd_component.shared.protocol.delivery import LOOK, DeliveryReport, DeliveryRequest
from etcd_component.ssh.errors import WorkstationError
from etcd_component.status.collect.visit import visit

_PREVIEW_SECONDS: Final = 10
Seen = dict[str, dict[str, dict[str, DeliveryReport]]]
"""Reports by cluster, client and address."""


def observe(stack: StackPlan) -> Seen:
    """Inspect the servers of each cluster whose edit may end a login, certificate or CA in use.

    Nothing is inspected while the configuration has values that Pulumi does not know yet.
    """
    if stack.configuration.unknown:
        return {}
    look = _Look(filter(early_edits.needs_inspection, stack.clusters), tries_login=True)
    for_each(look.visit, look.servers)
    return look.seen


class PreviewLook:
    """A background inspection in a preview, which finds servers with outdated files.

    It skips the clusters whose servers `observe` has already inspected.
    """

    def __init__(self, stack: StackPlan) -> None:
        """Start the inspection."""
        plans = (
            each
            for each in stack.clusters
            if invalidations.may_wait_for_servers(each)
            and each.cluster.name not in stack.observed.servers
            and not each.may_recover
        )
        self._look = _Look(() if stack.configuration.unknown else plans, tries_login=False)
        self._deadline = time.monotonic() + _PREVIEW_SECONDS
        self._waiting = deque(self._look.servers)
        self._local_error: WorkstationError | None = None
        # Use daemon threads. Python waits for a pool's threads before it exits, so a hanging server
        # would block the exit.
        count = min(len(self._waiting), MOST_AT_ONCE)
        self._threads = [threading.Thread(target=self._run, daemon=True) for _ in range(count)]
        for thread in self._threads:
            thread.start()

    def wait_for_reports(self) -> Seen:
        """Wait until all servers have answered or the time is up, and return the reports.

        Raises WorkstationError.
        """
        for thread in self._threads:
            thread.join(max(self._deadline - time.monotonic(), 0))
        self._waiting.clear()
        if self._local_error:
            raise self._local_error
        return self._look.seen

    def _run(self) -> None:
        while True:
            try:
                server = self._waiting.popleft()
            except IndexError:  # No server is left.
                return
            try:
                self._look.visit(server)
            except WorkstationError as error:
                self._local_error = error


class _Look:
    """One login on each server, for all of its clients."""

    def __init__(self, plans: Iterable[ClusterPlan], *, tries_login: bool) -> None:
        self.seen: Seen = {}
        self._requests: dict[Node, list[DeliveryRequest]] = defaultdict(list)
        for plan in plans:
            for client in plan.delivery.clients:
                self._add(plan, client, tries_login=tries_login)

    @property
    def servers(self) -> list[Node]:
        return [*self._requests]

    def _add(self, plan: ClusterPlan, client: Client, *, tries_login: bool) -> None:
        assert client.delivery
        wanted = request(
            recorded_bundle(plan, client),
            client.delivery,
            LOOK,
            former_names=plan.delivery.former_names(client.name),
            tries_login=tries_login,
        )
        reports = self.seen.setdefault(plan.cluster.name, {})[client.name] = {}
        for server in client.delivery.servers:
            reports[server.address] = DeliveryReport(client.name, "timed out", has_answered=False)
            self._requests[server].append(wanted)

    def visit(self, server: Node) -> None:
        requests = self._requests[server]
        for asked, report in zip(requests, visit(server.login, requests), strict=True):
            self.seen[asked.cluster][asked.client][server.address] = report


def recorded_bundle(plan: ClusterPlan, client: Client) -> ClientBundle:
    """Return a client's credentials and endpoints as the state has them from the last update.

    For a new client, the credentials are empty.
    """
    previous, cluster = plan.previous, plan.cluster
    identity = previous.pki.certificate(resource_names.client(cluster.name, client.name)).identity
    password = next(iter(previous.access.possible_passwords(client.user.name)), "")
    bundle = ClientBundle.for_client(client, cluster, password, previous.pki.bundle, *identity)
    return replace(bundle, endpoints=previous.endpoints or bundle.endpoints)
