"""The format in which the state has the servers of clients. It holds private keys."""

import json
from collections.abc import Mapping
from dataclasses import asdict
from typing import Final

from etcd_component.model import Delivery
from etcd_component.model.decoding import from_json
from etcd_component.state.values import json_object

OUTPUT: Final = "deliveries"
"""The secret output of a cluster's component `Servers`."""
_LEFT_OUT: Final = frozenset(
    {"alternatives", "known_in", "known_as", "known_machines", "resource_ids"}
)
"""These fields describe one run, or the machine that it ran on."""


def encoded(deliveries: Mapping[str, Delivery]) -> str:
    """Return the text for the deliveries of a cluster, which are by client."""

    def lasting(fields: list[tuple[str, object]]) -> dict[str, object]:
        return {name: value for name, value in fields if name not in _LEFT_OUT}

    return json.dumps(
        {name: asdict(each, dict_factory=lasting) for name, each in deliveries.items()}
    )


def decoded(text: str) -> dict[str, Delivery]:
    """Return the deliveries by client; none for an empty text."""
    return {name: from_json(Delivery, each) for name, each in json_object(text).items()}
