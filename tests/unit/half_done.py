"""The states that an update leaves when it is interrupted, one for each of its steps."""

from etcd_component.model import resource_types
from etcd_component.state.last_update import parse
from tests.unit.exported import export
from tests.unit.recording import recorded

EMPTY = {"deployment": {"resources": []}}


def exported(model, before=EMPTY):
    """The state after a complete update to this model."""
    return export(recorded(model, before=parse(before)), revealed=True)


def interrupted(before, after):
    """Name and state of each point at which the update from one export to the other can end.

    The engine writes what it has registered, followed by the rest of the former state. It
    registers components at once, except for those that wait for all steps, and deletes last.
    """
    old, new = _by_urn(before), _by_urn(after)
    at_once = {resource_types.CLUSTER, resource_types.PKI, resource_types.INSTANCE}
    done = {urn: each for urn, each in new.items() if each["type"] in at_once}

    def state():
        resources = [*done.values(), *(each for urn, each in old.items() if urn not in done)]
        return parse({"deployment": {"resources": resources}})

    for urn, resource in new.items():
        done[urn] = resource
        if _is_step(resource) and resource["inputs"] != old.get(urn, {}).get("inputs"):
            yield f"after {urn.rpartition('::')[2]}", state()
    for urn in reversed([urn for urn in old if urn not in new]):
        if _is_step(old.pop(urn)):
            yield f"without {urn.rpartition('::')[2]}", state()


def _is_step(resource):
    return resource["type"] == resource_types.COMMAND


def _by_urn(state):
    return {each["urn"]: each for each in state["deployment"]["resources"]}
