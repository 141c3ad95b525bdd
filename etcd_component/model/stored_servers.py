"""The JSON in which Pulumi's state stores the servers that receive each client's files.

The JSON has the servers' SSH logins, so it may hold private keys.
"""

import json
from collections.abc import Mapping
from dataclasses import asdict, replace
from typing import Final

from etcd_component.advice import node_output
from etcd_component.advice.terms import Terms
from etcd_component.advice.text import flatten
from etcd_component.model import unnamed_keys
from etcd_component.model.decoding import from_json
from etcd_component.model.delivery import Delivery
from etcd_component.model.login import Login, Transport
from etcd_component.model.node import Node

OUTPUT: Final = "deliveries"
"""The name of the secret output that holds this JSON, on a cluster's component `Servers`."""
_LEFT_OUT: Final = frozenset(
    {
        "alternatives",
        "known_in",
        "known_as",
        "known_machines",
        "resource_ids",
        "sudo_attempt",
        "unnamed_key",
    }
)
"""The fields that are not stored, as they apply only to one run or to the user's machine."""
_ONLY_OF_OPENSSH: Final = frozenset({"transport", "key_file", "principal"})
_WITHOUT_PATHS: Final = (
    "the last update had no login there",
    "run `pulumi up`, which says why, and correct that",
)
"""The problem and fix that are stored if the real `Login.obstacle` names a file.

With OpenSSH, such a path may be on one person's machine, so it is kept out of the shared state.
"""


def encode(deliveries: Mapping[str, Delivery], terms: Terms = Terms.INVENTORY) -> str:
    """Encode the deliveries of a cluster, keyed by client, as JSON.

    Raises ReportedError if a login has a private key that must stay out of the state.
    """
    unnamed_keys.require_none(
        server.login for each in deliveries.values() for server in each.servers
    )

    def recorded(server: Node) -> Node:
        obstacle = tuple(flatten(each, terms) for each in server.login.obstacle)
        if server.login.uses_openssh and any("/" in each for each in obstacle):
            obstacle = _WITHOUT_PATHS
        login = (
            replace(_without_private_keys(server.login), obstacle=obstacle)
            if obstacle
            else server.login
        )
        return replace(server, login=login)

    def lasting(fields: list[tuple[str, object]]) -> dict[str, object]:
        is_builtin = dict(fields).get("transport") is Transport.BUILTIN
        left_out = _LEFT_OUT | _ONLY_OF_OPENSSH if is_builtin else _LEFT_OUT
        return {name: value for name, value in fields if name not in left_out}

    return json.dumps(
        {
            name: asdict(each.with_each_server(recorded), dict_factory=lasting)
            for name, each in deliveries.items()
        }
    )


def _without_private_keys(login: Login) -> Login:
    """Return the login without its private keys and those of its bastion.

    This is for a server to which no connection is made (`Login.obstacle`). Its keys are not needed,
    so they are kept out of the state.
    """
    bastion = _without_private_keys(login.bastion) if login.bastion else None
    return replace(login, private_key=None, private_key_passphrase=None, bastion=bastion)


def decode(text: str) -> dict[str, Delivery]:
    """Return the deliveries by client name; an empty dict for an empty text."""
    stored = node_output.mark_commands_in_json(json.loads(text or "{}"))
    return {name: from_json(Delivery, each) for name, each in stored.items()}
