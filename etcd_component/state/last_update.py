"""The resources in Pulumi's state. Code outside `state` gets `state.records` instead.

Pulumi tells a program nothing about the resources that the program no longer registers. So the
program reads the state first, to know what an update deletes and what it runs again.
"""

import sys
from bisect import bisect_left
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from typing import Any

from etcd_component.model import resource_names, resource_types
from etcd_component.model.login import KnownMachine, Transport
from etcd_component.model.resource_names import Service, Step
from etcd_component.shared.protocol.result import Result
from etcd_component.shared.protocol.sections import split_sections
from etcd_component.ssh import Login
from etcd_component.state import results, steps
from etcd_component.state.steps import StepKind
from etcd_component.state.values import is_revealed, is_secret, json_object, reveal


@dataclass(frozen=True)
class RecordedCommand:
    """A step in the state: a Command, or a copied file.

    `inputs` omits secret inputs. The login of the built-in SSH transport is always secret, and
    standard input often is. Standard output has no secrets, because the agent, our program on the
    node, prints none.
    """

    name: str
    inputs: Mapping[str, Any]
    stdout: str
    secrets: Mapping[str, Any] = field(default_factory=dict, repr=False)
    """The secret inputs in plain text; empty if they cannot be decrypted."""
    retain_on_delete: bool = False
    """Whether the step's deletion runs nothing on the node."""
    deleted_with: str = ""
    """The name of the resource in the option `deleted_with`.

    If that resource is deleted too, the deletion of this step runs nothing.
    """
    known_machines: tuple[KnownMachine, ...] = field(default=(), repr=False, compare=False)

    @cached_property
    def result(self) -> Result:
        """The result of the step's last run: what it applied and did."""
        return results.read(self.inputs, self.stdout)

    @property
    def skips_final_snapshot(self) -> bool:
        """Whether the delete script has the option `--no-final-snapshot`."""
        return "--no-final-snapshot" in self.text("delete").split()

    @property
    def runs_nothing(self) -> bool:
        """Whether the step has no command line, and so only holds its inputs."""
        return not (self.text("create") or self.text("update") or self.text("delete"))

    @cached_property
    def login(self) -> Login | None:
        """The login that the step used, or None if the connection cannot be decrypted."""
        return steps.readable_login(self.inputs, self.secrets, self.known_machines)

    @property
    def stdin(self) -> str | None:
        """Standard input, which may hold secrets."""
        value: str | None = self.secrets.get("stdin", self.inputs.get("stdin"))
        return value

    def text(self, name: str) -> str:
        """Return a text input such as `create` or `stdin`, or "" if it is unset or secret."""
        value = self.inputs.get(name)
        return value if isinstance(value, str) else ""


@dataclass(frozen=True, slots=True)
class Resource:
    """Any resource of the state."""

    urn: str
    kind: str
    """The resource's type, such as `pulumi:index:Stash`."""
    tainted: bool
    """Whether the next update is to replace it (`pulumi state taint`)."""
    protected: bool = False
    step_kind: StepKind | None = None
    """The kind of step, or None if the resource is not a step."""

    @property
    def name(self) -> str:
        """The logical name."""
        return resource_names.of_urn(self.urn)


@dataclass(frozen=True)
class LastUpdate:
    """The state after the last update. It is empty for a new stack."""

    commands: Mapping[str, RecordedCommand] = field(default_factory=dict)
    """The steps that run scripts, by logical name."""
    outputs: Mapping[tuple[str, str], Mapping[str, Any]] = field(default_factory=dict)
    """The non-secret outputs of all resources except steps, by type and logical name."""
    copies: Mapping[str, RecordedCommand] = field(default_factory=dict)
    """Files that were copied to nodes, by logical name."""
    resources: tuple[Resource, ...] = ()
    exported: Mapping[tuple[str, str], Mapping[str, Any]] = field(default_factory=dict, repr=False)
    """All resources as an export has them, secrets included, by type and logical name."""
    order: tuple[str, ...] = ()
    """The URNs in the order of the state; empty if the program could not export the state."""
    transports: Mapping[str, frozenset[Transport]] = field(default_factory=dict)
    """The SSH transports (built-in or OpenSSH) of the steps, by cluster; "" is the monitor."""

    def step(self, instance: str, step: Step | Service) -> RecordedCommand | None:
        """Return the Command for a step of an instance, or None if there is none."""
        return self.commands.get(resource_names.of_step(instance, step))

    def result(self, instance: str, step: Step) -> Result:
        """Return the last result of an instance's step, which is empty if the step never ran."""
        return command.result if (command := self.step(instance, step)) else Result()

    def files(self, instance: str, step: Step | Service) -> Mapping[str, str]:
        """Return the files that a step installed, or none if they are secret."""
        return (
            split_sections(command.text("stdin")) if (command := self.step(instance, step)) else {}
        )

    def stdin(self, name: str) -> str:
        """Return the standard input of a Command's last successful run, or "" without one."""
        return (command.stdin or "") if (command := self.commands.get(name)) else ""

    def credentials(self, name: str) -> list[tuple[str, str]]:
        """Return the user and the password of each login in a Command's standard input."""
        lines = map(json_object, self.stdin(name).splitlines())
        return [(each.get("name", ""), each["password"]) for each in lines if "password" in each]

    def marked_output(self, kind: str, name: str, key: str) -> Any:
        """Return an output of a resource with its secrets still marked, or None."""
        return (self.exported.get((kind, name), {}).get("outputs") or {}).get(key)

    def output(self, kind: str, name: str, key: str) -> Any:
        """Return an output of a resource with its secrets as plain values, or None."""
        return reveal(self.marked_output(kind, name, key))

    def text_output(self, kind: str, name: str, key: str) -> str:
        """Return a text output of a resource, or "" if it is missing or secret."""
        value = self.outputs.get((kind, name), {}).get(key)
        return value if isinstance(value, str) else ""

    def secret_text(self, kind: str, name: str, key: str) -> str:
        """Return a text output that may be secret, or "" if it is missing or encrypted."""
        value = self.output(kind, name, key)
        return value if isinstance(value, str) else ""

    def is_stashed(self, name: str) -> bool:
        """Return whether the state has a Stash with that logical name."""
        return (resource_types.STASH, name) in self.outputs

    def stash_value(self, name: str) -> Any:
        """Return the value of a Stash, or None if the Stash is missing or its value is secret."""
        return self.outputs.get((resource_types.STASH, name), {}).get("output")

    def is_of_release_0_2(self, cluster: str) -> bool:
        """Return whether release 0.2 completed the last update of a cluster."""
        outputs = self.outputs.get((resource_types.CLUSTER, cluster), {})
        return "desired" in outputs and "format" not in outputs

    def is_lost(self, cluster: str, instance: str) -> bool:
        """Return whether an instance was marked lost.

        `etcd_lost` is recorded as the option `retain_on_delete`. The program may set that option
        too, which does not count.
        """
        if not self._is_retained(resource_types.INSTANCE, instance):
            return False
        # A program's transform may have set `retain_on_delete` on an instance that is not lost.
        # Detect that by the instance's data directory resource: it then has the option too, but its
        # name does not end in `LOST_DATA`.
        kind = resource_types.DATA_DIRECTORY
        is_transformed = any(
            self._is_retained(kind, name) and not name.endswith(resource_names.LOST_DATA)
            for name in self.names(kind, f"{instance}: ")
        )
        if self._is_retained(resource_types.CLUSTER, cluster):
            return not self.inherits_retention(resource_types.CLUSTER, cluster, instance)
        return not is_transformed

    def inherits_retention(self, kind: str, component: str, name: str) -> bool:
        """Return whether a resource has `retain_on_delete` only from its cluster or monitor."""
        options = self.output(kind, component, "options") or {}
        return self._is_retained(kind, component) and name not in options.get("retainOnDelete", ())

    def retains(self, kind: str, component: str, command: RecordedCommand | None) -> bool:
        """Return whether Pulumi would skip the deletion of a component's Command."""
        # `order` is empty if the state could not be exported. The Command's own option is then
        # unknown, so assume that the Command inherits the component's option.
        is_inherited = not self.order and self._is_retained(kind, component)
        return command is not None and (command.retain_on_delete or is_inherited)

    def _is_retained(self, kind: str, name: str) -> bool:
        return bool(self.exported.get((kind, name), {}).get("retainOnDelete"))

    def is_protected(self, kind: str, name: str) -> bool:
        """Return whether the engine refuses to delete the resource of that type and name."""
        return any(each.protected for each in self.find_resources(kind, name))

    def protects_command(self, name: str) -> bool:
        """Return whether the engine refuses to delete the step of that logical name."""
        return name in self._protected_commands

    def blocks_destroy(self, cluster: str) -> bool:
        """Return whether the engine refuses to delete a cluster as a whole."""
        return self.is_protected(resource_types.SAFEGUARD, resource_names.safeguard(cluster))

    def has_safeguard(self, cluster: str, members: Iterable[str]) -> bool:
        """Return whether `etcd_safeguard: true` protects a cluster that has these members.

        The default blocks a destroy too, but protects no member.
        """
        joins = (resource_names.of_step(name, "member") for name in members)
        return self.blocks_destroy(cluster) and any(map(self.protects_command, joins))

    def names(self, kind: str, prefix: str = "") -> list[str]:
        """Return the sorted logical names of a type that begin with `prefix`, except steps."""
        first = bisect_left(self._sorted, (kind, prefix))
        end = bisect_left(self._sorted, (kind, prefix + chr(sys.maxunicode)))
        return [name for _, name in self._sorted[first:end]]

    def command_names(self, prefix: str) -> list[str]:
        """Return the sorted names in `commands` that begin with `prefix`."""
        first = bisect_left(self._sorted_commands, prefix)
        end = bisect_left(self._sorted_commands, prefix + chr(sys.maxunicode))
        return self._sorted_commands[first:end]

    def find_resources(self, kind: str, name: str) -> Sequence[Resource]:
        """Return the resources of that type and logical name, which differ in their parents."""
        return self._by_name.get((kind, name), ())

    def position(self, kind: str, name: str) -> int | None:
        """Return the index of a resource in `order`, or None if it is not there."""
        return self._positions.get(self.exported.get((kind, name), {}).get("urn", ""))

    # With these indexes, decoding a cluster does not scan the resources of all others.

    @cached_property
    def _sorted(self) -> list[tuple[str, str]]:
        return sorted(self.outputs)

    @cached_property
    def _sorted_commands(self) -> list[str]:
        return sorted(self.commands)

    @cached_property
    def _protected_commands(self) -> set[str]:
        protected = (each for each in self.resources if each.protected)
        return {each.name for each in protected if each.step_kind is StepKind.COMMAND}

    @cached_property
    def _by_name(self) -> dict[tuple[str, str], list[Resource]]:
        found: dict[tuple[str, str], list[Resource]] = {}
        for each in self.resources:
            found.setdefault((each.kind, each.name), []).append(each)
        return found

    @cached_property
    def _positions(self) -> dict[str, int]:
        return {urn: number for number, urn in enumerate(self.order)}


def parse(exported: Mapping[str, Any], within: str = "") -> LastUpdate:
    """Parse an exported state, with or without secrets in plain text.

    `within` limits the result to the components of that type. That excludes the program's other
    resources, whose names may clash with ours.
    """
    # Replaced resources that are pending deletion are left out.
    resources = [
        resource
        for resource in exported["deployment"].get("resources") or []
        if within in resource["urn"] and not resource.get("delete")
    ]
    by_name = {(each["type"], resource_names.of_urn(each["urn"])): each for each in resources}
    known = steps.known_machines(resources)

    transports: dict[str, set[Transport]] = {}
    for component, step in steps.by_component(resources):
        transports.setdefault(component, set()).add(steps.transport_of(step))

    def of_kind(kind: StepKind) -> dict[str, RecordedCommand]:
        found = (_command(each, known) for each in resources if steps.kind_of(each) is kind)
        return {each.name: each for each in found}

    return LastUpdate(
        commands=of_kind(StepKind.COMMAND),
        outputs={
            key: _without_secrets(each.get("outputs") or {})
            for key, each in by_name.items()
            if not steps.kind_of(each)
        },
        copies=of_kind(StepKind.UPLOAD),
        resources=tuple(map(_resource, resources)),
        exported=by_name,
        order=tuple(each["urn"] for each in resources),
        transports={name: frozenset(each) for name, each in transports.items()},
    )


def _resource(exported: Mapping[str, Any]) -> Resource:
    return Resource(
        exported["urn"],
        exported["type"],
        tainted=bool(exported.get("taint")),
        protected=bool(exported.get("protect")),
        step_kind=steps.kind_of(exported),
    )


def _command(resource: Mapping[str, Any], known: tuple[KnownMachine, ...]) -> RecordedCommand:
    stdout = _without_secrets(resource.get("outputs") or {}).get("stdout")
    inputs = resource.get("inputs") or {}
    return RecordedCommand(
        resource_names.of_urn(resource["urn"]),
        _without_secrets(inputs),
        stdout if isinstance(stdout, str) else "",
        {key: reveal(value) for key, value in inputs.items() if is_revealed(value)},
        retain_on_delete=bool(resource.get("retainOnDelete")),
        deleted_with=resource_names.of_urn(resource.get("deletedWith") or ""),
        known_machines=known,
    )


def _without_secrets(properties: Mapping[str, Any]) -> dict[str, Any]:
    """Return the properties without secrets, at any depth."""
    # Keep `stdout` and `certPem`. They hold no secrets, but a program's transform may have marked
    # them as secret.
    shown = {name: reveal(properties[name]) for name in ("stdout", "certPem") if name in properties}
    items = {**properties, **shown}.items()
    return {name: _strip_secrets(value) for name, value in items if not is_secret(value)}


def _strip_secrets(value: Any) -> Any:
    if isinstance(value, Mapping):
        return _without_secrets(value)
    if isinstance(value, list):
        return [_strip_secrets(item) for item in value if not is_secret(item)]
    return value
