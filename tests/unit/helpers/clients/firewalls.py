"""Simulated database servers that answer probes from behind a firewall."""

from dataclasses import replace

from etcd_component.shared.protocol.delivery import Probe, ProbeFailure, StoredLogin
from tests.unit.helpers.clients.simulated_servers import PREFIX, PRIMARY, REPLICA, World
from tests.unit.helpers.program.recording import cluster

TIMEOUT = "no connection within 2 s"
ENDPOINTS = {each.seq: each.endpoint for each in cluster(5).instances}


class FirewalledWorld(World):
    """`closed` has the numbers of the members that each server cannot reach."""

    def __init__(self):
        super().__init__()
        self.closed, self.leader, self.probed = {PRIMARY: set(), REPLICA: set()}, PRIMARY, []
        self.edit_probe, self.is_failsafe, self.expired = lambda probe: probe, False, set()

    def read(self):
        (scope,) = super().read().scopes
        # A server that does not answer over SSH keeps its key.
        servers = tuple(
            replace(each, is_paused=self.is_paused)
            for each in World().read().scopes[0].servers
            if each.name not in self.expired
        )
        scope = replace(scope, servers=servers, leader=self.leader, is_failsafe=self.is_failsafe)
        return replace(super().read(), scopes=(scope,))

    def start_with_use_proxies(self, *numbers, **fields):
        """Bind each Patroni to the endpoints of these members."""
        own = tuple(ENDPOINTS[seq] for seq in numbers)
        self.edit_probe = lambda probe: Probe(own, (), probe.member, uses_proxies=True, **fields)

    def start_behind_proxy(self):
        self.edit_probe = lambda probe: Probe(("proxy:2379",), (), probe.member, uses_proxies=True)

    def _serve(self, address, request):
        report = super()._serve(address, request)
        if not (report.has_answered and request.probed_endpoints):
            return report
        self.probed.append((address, request.mode))
        closed = {ENDPOINTS[seq] for seq in self.closed[address]}
        probe = Probe(
            tuple(each for each in request.probed_endpoints if each not in closed),
            tuple(ProbeFailure(e, TIMEOUT) for e in request.probed_endpoints if e in closed),
            f"{PREFIX}members/{address}",
        )
        logins = (StoredLogin(probe.member, is_loaded=True),) if request.members else ()
        return replace(report, probes=(self.edit_probe(probe),), stored_logins=logins)
