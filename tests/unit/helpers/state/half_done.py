"""The states that an update leaves when it is interrupted, one for each of its steps."""

from etcd_component.model import resource_types
from etcd_component.state.last_update import parse
from etcd_component.state.steps import StepKind, kind_of
from tests.unit.helpers.program.recording import recorded
from tests.unit.helpers.state.exported import export

EMPTY = {"deployment": {"resources": []}}


def exported(model, before=EMPTY):
    """The state after a complete update to this model."""
    return export(recorded(model, before=parse(before)), revealed=True)


def interrupted(before, after):
    """Name and state of each point at which the update from one export to the other can end."""
    return ((point, parse(state)) for point, state in interrupted_exports(before, after))


def begun(before, after):
    """The export of an update that has ended before its first step."""
    return _merged(_registered_at_once(after), _by_urn(before))


def interrupted_exports(before, after):
    """The same as `interrupted`, with exports. Without a point, a loop would check nothing."""
    points = [*_points(before, after)]
    assert points, "the update runs no step, so it cannot be interrupted"
    return iter(points)


def _points(before, after):
    """The engine deletes last."""
    old, new, done = _by_urn(before), _by_urn(after), _registered_at_once(after)
    for urn, resource in new.items():
        done[urn] = resource
        if is_step(resource) and resource["inputs"] != old.get(urn, {}).get("inputs"):
            yield f"after {urn.rpartition('::')[2]}", _merged(done, old)
    for urn in reversed([urn for urn in old if urn not in new]):
        if is_step(old.pop(urn)):
            yield f"without {urn.rpartition('::')[2]}", _merged(done, old)


def _registered_at_once(state):
    """The components, except for those that wait for all steps."""
    kinds = {resource_types.CLUSTER, resource_types.PKI, resource_types.INSTANCE}
    return {urn: each for urn, each in _by_urn(state).items() if each["type"] in kinds}


def _merged(done, old):
    """The engine writes what it has registered, followed by the rest of the former state."""
    resources = [*done.values(), *(each for urn, each in old.items() if urn not in done)]
    return {"deployment": {"resources": resources}}


def is_step(resource):
    """Whether an exported resource is a Command on a node, with either transport."""
    return kind_of(resource) is StepKind.COMMAND


def _by_urn(state):
    return {each["urn"]: each for each in state["deployment"]["resources"]}
