"""The nodes that reach a member, which may be unreachable from here."""

from collections.abc import Mapping

from etcd_component.shared.diagnosis.links import ANSWERED, OPEN
from etcd_component.shared.protocol.facts import Facts


def witnesses(name: str, facts: Mapping[str, Facts | str]) -> tuple[str, ...]:
    """Return the other instances whose nodes have just connected to a port of this member."""
    return tuple(
        other
        for other, seen in facts.items()
        if other != name and isinstance(seen, Facts)
        if any(
            link.name == name and link.outcome in {OPEN, ANSWERED}
            for link in seen.readings.network.links
        )
    )
