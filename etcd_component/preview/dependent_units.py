"""The warnings about systemd units that depend on etcd's unit."""

from collections import defaultdict
from collections.abc import Iterable

from etcd_component.shared.adoption.found import Found
from etcd_component.shared.protocol.facts import Facts


def warnings(members: Iterable[tuple[str, Facts | Found | None]]) -> list[str]:
    """Return a warning for each dependency, with the names of all members that have it."""
    places: dict[str, list[str]] = defaultdict(list)
    for name, observed in members:
        for dependent in observed.dependents if observed else ():
            places[str(dependent)].append(name)
    return [f"{', '.join(names)}: {text}" for text, names in places.items()]
