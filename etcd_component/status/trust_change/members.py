"""The questions to the members' nodes about Patroni, over SSH."""

import json
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field

from etcd_component.model import Cluster
from etcd_component.model.decoding import from_json
from etcd_component.shared.io.parallel import for_each
from etcd_component.shared.protocol.clients import LOOK, Handshakes, Renewals
from etcd_component.ssh.errors import InspectionError
from etcd_component.status.collect import nodes
from etcd_component.status.collect.facts import document_in

_SECONDS = 330
"""A timeout that exceeds the time limits of both commands."""


@dataclass(frozen=True, slots=True)
class Members:
    """Each method raises InspectionError if a node gives no answer."""

    cluster: Cluster
    owner: str
    logins: str = field(repr=False)

    def renewals(self, name: str, seconds: Mapping[str, float]) -> Renewals:
        """Read the scopes at a member, and wait for each prefix at most its seconds."""
        hints = [each.key for role in self.cluster.all_roles for each in role.permissions]
        request = json.dumps({"hints": hints, "seconds": seconds})
        output = self._run(name, "renewals", f"{request}\n{self.logins}")
        return from_json(Renewals, document_in(output, "reading"))

    def handshakes(
        self, names: Sequence[str], hosts: Collection[str], action: str = LOOK
    ) -> dict[str, Handshakes]:
        """Take an action at these members at once, and return what each has seen of the hosts."""
        request = json.dumps({"hosts": sorted(hosts), "action": action})
        outputs = for_each(lambda name: self._run(name, "handshakes", request), names)
        seen = (from_json(Handshakes, document_in(each, "rejected")) for each in outputs)
        return dict(zip(names, seen, strict=True))

    def _run(self, name: str, command: str, stdin: str) -> str:
        (login,) = (each.node.login for each in self.cluster.instances if each.name == name)
        words = [command, "--cluster", self.cluster.name, "--name", name, "--owner", self.owner]
        try:
            return nodes.run_agent(login, words, _SECONDS, stdin.encode())
        except (InspectionError, OSError) as error:
            raise InspectionError(f"{name}: {error}") from None
