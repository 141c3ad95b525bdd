"""Queries over SSH about what the members' nodes see of Patroni."""

import json
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field
from typing import TypeVar

from etcd_component.model import Cluster
from etcd_component.remote_agent import calls
from etcd_component.remote_agent.calls import Agent
from etcd_component.shared.io.parallel import for_each
from etcd_component.shared.protocol.clients import LOOK, Handshakes, Renewals

_T = TypeVar("_T")


@dataclass(frozen=True, slots=True)
class Members:
    """The members' nodes. Each method raises InspectionError if a node does not answer."""

    cluster: Cluster
    owner: str
    logins: str = field(repr=False)

    def watch_renewals(self, name: str, seconds: Mapping[str, float]) -> Renewals:
        """Have a member read Patroni's scopes, and wait until their leaders renew their leases.

        `seconds` gives the longest wait for each prefix. The result has the reading, and the
        prefixes of the scopes that have renewed.
        """
        hints = [each.key for role in self.cluster.all_roles for each in role.permissions]
        request = json.dumps({"hints": hints, "seconds": seconds})
        return self._ask(name, "renewals", f"{request}\n{self.logins}", Renewals)

    def handshakes(
        self, names: Sequence[str], hosts: Collection[str], action: str = LOOK
    ) -> dict[str, Handshakes]:
        """Return what these members have seen of the TLS handshakes of `hosts`, by member name.

        The members are queried in parallel. With the `action` RECONNECT or DIVERT, each member also
        resets the connections of those hosts.
        """
        request = json.dumps({"hosts": sorted(hosts), "action": action})
        seen = for_each(lambda name: self._ask(name, "handshakes", request, Handshakes), names)
        return dict(zip(names, seen, strict=True))

    def _ask(self, name: str, command: str, stdin: str, kind: type[_T]) -> _T:
        named = (
            Agent.from_instance(each, self.owner)
            for each in self.cluster.instances
            if each.name == name
        )
        return calls.first_answer(named, lambda at: at.call(command, stdin=stdin).decode(kind))
