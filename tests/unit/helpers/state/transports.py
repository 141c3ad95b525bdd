"""Models with OpenSSH's transport, and states with the URNs and references of a real export."""

import copy
from dataclasses import replace

from etcd_component.model import Cluster, Login, resource_names, resource_types
from etcd_component.model.login import OWN_PORT, OWN_USER, Transport
from etcd_component.remote_agent import mock_run
from etcd_component.state import steps
from etcd_component.state.last_update import LastUpdate, parse
from etcd_component.state.values import reveal
from tests.unit.helpers.program.recording import recorded
from tests.unit.helpers.state.exported import export

NEW = {"deployment": {"resources": []}}
_ROOT = "urn:pulumi:test::etcd::"


def openssh_login(login, **changes):
    """The login of a stack that names neither user nor port."""
    opened = Login(
        login.host,
        OWN_PORT,
        OWN_USER,
        sudo=True,
        host_key=login.host_key,
        is_personal=False,
        transport=Transport.OPENSSH,
    )
    return replace(opened, **changes)


def with_logins(model, change):
    """A cluster or a monitor with what `change` makes of each login, also on servers."""

    def changed(node):
        return replace(node, login=change(node.login))

    if not isinstance(model, Cluster):
        return replace(model, node=changed(model.node))
    instances = tuple(replace(each, node=changed(each.node)) for each in model.instances)
    deliveries = {
        n: each.with_each_server(changed) for n, each in model.settings.deliveries.items()
    }
    return replace(model, instances=instances, settings=model.settings.with_deliveries(deliveries))


def with_openssh(model, **changes):
    return with_logins(model, lambda login: openssh_login(login, **changes))


def real_export(recording, before=NEW, *, plain=True):
    """The state after this update. An ignored input keeps its value from `before`."""
    exported = export(recording, revealed=plain)
    registered = [*recording.resources.values()]
    components = {
        each.name: each
        for kind in (resource_types.MONITOR, resource_types.INSTANCE, resource_types.CLUSTER)
        for each in registered
        if each.type == kind
    }
    former = {each["urn"]: each for each in before["deployment"]["resources"]}

    def types(each):
        parent = components.get(each.parent)
        return f"{types(parent)}${each.type}" if parent and parent is not each else each.type

    def urn(each):
        return f"{_ROOT}{types(each)}::{each.name}"

    named = {each.name: urn(each) for each in registered}
    resources = exported["deployment"]["resources"]
    for resource, each in zip(resources, registered, strict=True):
        resource["urn"], parent = urn(each), components.get(each.parent)
        resource["parent"] = urn(parent) if parent and parent is not each else ""
        resource["dependencies"] = sorted(urn(recording.resources[key]) for key in each.needs)
        if each.deleted_with:
            resource["deletedWith"] = named[each.deleted_with]
        if kind := steps.kind_of(resource):
            _complete_step(resource, each, kind, former.get(resource["urn"]))
    return copy.deepcopy(exported)


def _complete_step(resource, registered, kind, former):
    inputs = resource["inputs"]
    if former and "*" in registered.ignore_changes:
        resource["inputs"], resource["outputs"] = former["inputs"], former["outputs"]
        return
    for name in registered.ignore_changes if former else ():
        inputs[name] = former["inputs"][name]
    printed = {"stdout": mock_run.output(inputs) if "create" in inputs else "", "stderr": ""}
    if kind is steps.StepKind.UPLOAD:
        printed = {"stdout": "", "stderr": ""} if "interpreter" in inputs else {}
    resource["outputs"] = {**inputs, **printed}
    if "connection" in inputs:
        resource["additionalSecretOutputs"] = ["connection"]
    if registered.hide_diffs:
        resource["hideDiff"] = [*registered.hide_diffs]


def updated(*models, before=NEW, **more):
    """The state after an update to these models."""
    previous = LastUpdate() if before is NEW else parse(before)
    return real_export(recorded(*models, before=previous, waits=False, **more), before)


def steps_of(state):
    resources = state["deployment"]["resources"]
    return {resource_names.of_urn(each["urn"]): each for each in resources if steps.kind_of(each)}


def changed_steps(before, after):
    """The names of the steps that Pulumi would create, update or delete."""
    old, new = (
        {
            name: (each["urn"], _compared(each["inputs"]), _marks(each))
            for name, each in found.items()
        }
        for found in (steps_of(before), steps_of(after))
    )
    return {name for name in {*old, *new} if old.get(name) != new.get(name)}


def _compared(inputs):
    """Pulumi compares an asset by its hash."""
    return reveal(inputs) | {"source": inputs.get("source", {}).get("hash")}


def _marks(step):
    return {name for name, value in step["inputs"].items() if reveal(value) != value}


def interrupted(state, *names):
    """The state of a first update that has ended before these steps."""
    return without(state, *names, "etcd-certified")


def without(state, *names):
    """The state of a half-done destroy, which lacks these resources and all that depend on them."""
    gone, kept = set(), []
    for each in copy.deepcopy(state)["deployment"]["resources"]:
        if resource_names.of_urn(each["urn"]) in names or gone & {*each.get("dependencies", ())}:
            gone.add(each["urn"])
        else:
            kept.append(each)
    return {**state, "deployment": {"resources": kept}}
