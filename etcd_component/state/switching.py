"""Convert an exported state from one SSH transport to the other: built-in or OpenSSH.

The conversion performs no I/O. The state's secrets must be plain text. The recorded paths of
uploads stay, although they may be in another home; the next change of a claim uploads the agent.
"""

import ipaddress
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any

from etcd_component.debug_log.errors import expecting
from etcd_component.model import Login, Node, resource_names, resource_types, stored_servers
from etcd_component.model.login import Transport
from etcd_component.ssh import DEFAULT_USER, launcher
from etcd_component.state import formats, results, steps
from etcd_component.state.decoding.stack import from_export
from etcd_component.state.steps import StepKind
from etcd_component.state.values import as_secret, is_revealed, reveal

_Resource = Mapping[str, Any]


@dataclass(frozen=True, slots=True)
class RecordedMachine:
    """A machine with its login in the state."""

    name: str
    """The instance's name, or `monitor`; empty for a client's server or a previous address."""
    address: str
    login: Login = field(repr=False)
    is_in_use: bool = True
    """False if the machine is lost, or if this is the login for one of its previous addresses."""
    is_server: bool = False


class StateConversion:
    """The conversion of some components' steps and client servers to the `wanted` transport."""

    def __init__(
        self, deployment: Mapping[str, Any], components: Collection[str], wanted: Transport
    ) -> None:
        """Find the steps to convert. `components` names clusters, and "" is the monitor."""
        self._resources: Sequence[_Resource] = deployment.get("resources") or ()
        self._components, self._wanted = components, wanted
        self._record = from_export({"deployment": deployment}, resource_types.PACKAGE)
        self._all = [each for each in steps.by_component(self._resources) if each[0] in components]
        self._by_name = {resource_names.of_urn(step["urn"]): step for _, step in self._all}
        pending = [each for each in self._all if steps.transport_of(each[1]) is not wanted]
        anchors = [*self._find_machines(pending)]
        self._machine_of = {id(step): _machine_of(own, step, anchors) for own, step in pending}
        self.step_count = len(pending)

    @property
    def machines(self) -> list[RecordedMachine]:
        """The machines that need a new login."""
        servers = (
            _as_server(server)
            for name, cluster in self._record.clusters.items()
            if name in self._components
            for delivery in cluster.deliveries.values()
            for server in delivery.servers
            if server.login.transport is not self._wanted
        )
        return [*dict.fromkeys([*self._machine_of.values(), *servers])]

    def _find_machines(
        self, pending: Sequence[tuple[str, _Resource]]
    ) -> Iterator[tuple[str, RecordedMachine]]:
        """Yield pairs of a component and a machine, from the steps `node` and then `login`."""
        for kind in ("node", "login"):
            for component, step in pending:
                owner = resource_names.owner_of(resource_names.of_urn(step["urn"]), kind)
                is_instance = component and owner in self._record.instances
                if is_instance or (owner and not component):
                    instance = self._record.instances.get(owner) if component else None
                    name = owner if instance else resource_names.MONITOR
                    address = instance.address if instance else _address_of_monitor(owner)
                    is_in_use = not self._record.machine(owner).lost
                    login = steps.login_of(step["inputs"], self._record.known_machines)
                    yield component, RecordedMachine(name, address, login, is_in_use)

    def convert(self, logins: Mapping[RecordedMachine, Login]) -> list[_Resource]:
        """Return all resources of the state, with these `logins` for the `machines`."""
        unused = self._unused_uploads(logins)
        resources = [self._convert_resource(each, logins, unused) for each in self._resources]
        urns: dict[str, str] = {}
        for each in resources:
            if (urn := _urn_of(each, urns)) != each["urn"]:
                urns[each["urn"]] = urn
        resources = [_with_urns(_with_own_aliases(each, urns), urns) for each in resources]
        for component in self._components:
            own = {urns.get(step["urn"], step["urn"]) for at, step in self._all if at == component}
            resources = _update_transport_mark(resources, component, own, self._wanted)
        return resources

    def _convert_resource(
        self, resource: _Resource, logins: Mapping[RecordedMachine, Login], unused: Collection[str]
    ) -> _Resource:
        name = resource_names.of_urn(resource["urn"])
        if resource["type"] == resource_types.SERVERS:
            is_own = name in map(resource_names.servers, self._components)
            return _with_servers(resource, logins) if is_own else resource
        if (machine := self._machine_of.get(id(resource))) is None:
            return resource
        step = steps.convert(resource, logins[machine], launcher.NO_FILE if name in unused else "")
        if name in unused and steps.kind_of(step) is StepKind.COMMAND:
            step["outputs"]["stdout"] = ""  # An empty output makes the step run again.
        return step

    def _unused_uploads(self, logins: Mapping[RecordedMachine, Login]) -> set[str]:
        """Return the steps whose files an interrupted update left in the previous home directory.

        The switch can change the home directory in which steps run. No step sees the previous
        directory then, so the next update must repeat these steps. The upload of the agent is not
        included, because `agent_delivery` decides whether to repeat it.
        """
        unused = set()
        for name, step in self._by_name.items():
            machine = self._machine_of.get(id(step))
            if not (machine and machine.is_in_use and _has_other_home(machine, logins[machine])):
                continue
            path = steps.uploaded_file(reveal(step["inputs"]))[0]
            if owner := resource_names.owner_of(name, "archive"):
                if path and path not in str(
                    self._step_properties(owner, "binary", "inputs").get("create")
                ):
                    unused.add(name)
            elif owner := resource_names.owner_of(name, "restore-snapshot"):
                printed = self._step_properties(owner, "restore-switch", "outputs").get(
                    "stdout", ""
                )
                result = results.decode(printed)
                if path and not (result and path.endswith(f"-{result.number}.db")):
                    unused |= {name, resource_names.of_step(owner, "login")}
            elif owner := resource_names.owner_of(name, "login"):
                is_contact = "create" in step["inputs"]
                if is_contact and not self._step_properties(owner, "node", "inputs"):
                    unused.add(name)
        return unused

    def _step_properties(
        self, owner: str, step: resource_names.Step, side: str
    ) -> Mapping[str, Any]:
        found = self._by_name.get(resource_names.of_step(owner, step), {})
        return dict(reveal(found.get(side) or {}))


def _machine_of(
    component: str, step: _Resource, anchors: Sequence[tuple[str, RecordedMachine]]
) -> RecordedMachine:
    """Return the machine at a step's host and port.

    A lost instance may have had the same host and port, so prefer the step's parent, and then a
    machine that is in use.
    """
    login, parent = steps.login_of(step["inputs"]), resource_names.of_urn(step.get("parent", ""))
    there = [
        machine
        for own, machine in anchors
        if (own, machine.login.host, machine.login.port) == (component, login.host, login.port)
    ]
    former = RecordedMachine("", login.host, login, is_in_use=False)
    return min(there, key=lambda each: (each.name != parent, not each.is_in_use), default=former)


def _address_of_monitor(owner: str) -> str:
    address = resource_names.address_of_monitor(owner)
    with expecting(ValueError):
        return str(ipaddress.ip_address(address))
    return address


def _has_other_home(machine: RecordedMachine, new: Login) -> bool:
    return any(not each.uses_openssh and each.user != DEFAULT_USER for each in (machine.login, new))


def _as_server(server: Node) -> RecordedMachine:
    return RecordedMachine("", server.address, server.login, is_server=True)


def _with_servers(resource: _Resource, logins: Mapping[RecordedMachine, Login]) -> _Resource:
    outputs = resource.get("outputs") or {}
    if not is_revealed(outputs.get(stored_servers.OUTPUT)):
        return resource

    def switched(server: Node) -> Node:
        return replace(server, login=logins.get(_as_server(server), server.login))

    before = stored_servers.decode(reveal(outputs[stored_servers.OUTPUT]))
    text = stored_servers.encode({n: each.with_each_server(switched) for n, each in before.items()})
    return {**resource, "outputs": {**outputs, stored_servers.OUTPUT: as_secret(text)}}


def _urn_of(resource: _Resource, renamed: Mapping[str, str]) -> str:
    """Return the URN for a resource's type and for its parent, which may be `renamed`."""
    if parent := renamed.get(resource.get("parent", "")):
        return _child_urn(parent, resource["type"], resource["urn"].split("::", 3)[3])
    return _with_type(resource["urn"], resource["type"])


def _with_type(urn: str, kind: str) -> str:
    stack, project, types, name = urn.split("::", 3)
    return "::".join([stack, project, "".join(types.rpartition("$")[:2]) + kind, name])


def _child_urn(parent: str, kind: str, name: str) -> str:
    stack, project, types, _ = parent.split("::", 3)
    return "::".join([stack, project, f"{types}${kind}", name])


def _with_own_aliases(resource: _Resource, renamed: Mapping[str, str]) -> _Resource:
    if not (resource["urn"] in renamed and resource.get("aliases")):
        return resource
    return {**resource, "aliases": [_with_type(e, resource["type"]) for e in resource["aliases"]]}


def _with_urns(value: Any, renamed: Mapping[str, str]) -> Any:
    """Return a value with the new URNs, wherever an option, an input or an output has one."""
    if isinstance(value, Mapping):
        return {key: _with_urns(item, renamed) for key, item in value.items()}
    if isinstance(value, list):
        return [_with_urns(item, renamed) for item in value]
    return renamed.get(value, value) if isinstance(value, str) else value


def _update_transport_mark(
    resources: Sequence[_Resource], component: str, own: Collection[str], wanted: Transport
) -> list[_Resource]:
    """Add or remove the resource that marks a component as using OpenSSH.

    `own` holds the URNs of the component's steps, which depend on the mark. The mark is the
    resource that `resources/engine/transport.py` registers, so a destroy deletes it after all
    steps.
    """
    name = component or resource_names.MONITOR
    kind = resource_types.CLUSTER if component else resource_types.MONITOR
    # After a failed update that changed a component's parent, the state has the component twice. So
    # handle the mark of each copy.
    parents = [
        each["urn"]
        for each in resources
        if (each["type"], resource_names.of_urn(each["urn"])) == (kind, name)
    ]
    marks = {
        parent: _child_urn(parent, resource_types.TRANSPORT, resource_names.transport(name))
        for parent in parents
    }
    is_marked = wanted is Transport.OPENSSH and bool(own)
    marked, earlier = list[_Resource](), list[str]()
    for each in (each for each in resources if each["urn"] not in marks.values()):
        needs = [urn for urn in each.get("dependencies") or () if urn not in marks.values()]
        if each["urn"] in own:
            needs += earlier[-1:]
        is_same = needs == (each.get("dependencies") or [])
        marked.append(each if is_same else _with_dependencies(each, needs))
        if is_marked and each["urn"] in marks and marks[each["urn"]] not in earlier:
            earlier.append(marks[each["urn"]])
            marked.append(_make_mark(earlier[-1], each["urn"]))
    return marked


def _with_dependencies(resource: _Resource, needs: list[str]) -> _Resource:
    rest = {key: value for key, value in resource.items() if key != "dependencies"}
    return {**rest, "dependencies": needs} if needs else rest


def _make_mark(urn: str, parent: str) -> _Resource:
    kind, outputs = resource_types.TRANSPORT, {"format": formats.WITH_OPENSSH}
    return {"urn": urn, "custom": False, "type": kind, "outputs": outputs, "parent": parent}
