"""The states that an unfinished `pulumi destroy` leaves."""

from functools import cache

from etcd_component.state.last_update import LastUpdate, parse
from tests.unit.helpers.program.recording import cluster, recorded
from tests.unit.helpers.state.exported import export

THREE = cluster(3)


def layers(recording):
    """The resources in the groups that the engine deletes together, in its order.

    It deletes the resources with the longest chain of dependencies first. Record with
    `waits=False`: what a resource only waits for is no dependency in the state.
    """
    components = {
        name: key for key in recording.resources for name in key[1:] if key[0].startswith("etcd-")
    }

    @cache
    def depth(key):
        resource = recording.resources[key]
        parent = components.get(resource.parent)
        needed = {*resource.needs, parent} - {None, key}
        return 1 + max(map(depth, needed), default=0)

    depths = sorted({*map(depth, recording.resources)}, reverse=True)
    return [[key for key in recording.resources if depth(key) == each] for each in depths]


def without(recording, deleted):
    """The state without these resources, with its secrets."""
    return parse(
        export(recording, without=lambda each: (each.type, each.name) in deleted, revealed=True)
    )


def stopped_before(recording, name):
    """The state after a destroy that has failed at the Command `name`, and at its whole node."""
    deleted, instance = set(), name.rpartition("-")[0]
    for layer in layers(recording):
        if any(each == name for _, each in layer):
            return without(
                recording, deleted | {key for key in layer if not key[1].startswith(instance)}
            )
        deleted |= {*layer}
    raise KeyError(name)


def stopped_anywhere(recording):
    """The state after each Command that a destroy deletes, by the name of that Command."""
    order = [key for layer in layers(recording) for key in layer]
    return {
        name: without(recording, {*order[: count + 1]})
        for count, (kind, name) in enumerate(order)
        if kind == "command:remote:Command"
    }


def created(model=THREE):
    return recorded(model, waits=False, before=LastUpdate())


def only_nodes_left(recording):
    """All guards have failed in a destroy with --continue-on-error."""
    kept = ("-guard", "-node", "-agent", "-login", "-origin", "-owner")
    is_step = lambda kind: not kind.startswith("etcd-")  # noqa: E731
    return without(
        recording,
        {key for key in recording.resources if is_step(key[0]) and not key[1].endswith(kept)},
    )
