"""The result of the last update: instances and Commands, read from Pulumi's state.

Pulumi tells a program nothing about the resources that it no longer registers. So the program reads
the state first, to know what an update deletes and what it runs again.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any, Final

from etcd_component.model import Cluster, Instance, resource_names, resource_types
from etcd_component.model.resource_names import Step
from etcd_component.remote_agent import command_line
from etcd_component.shared.protocol.result import Result
from etcd_component.shared.protocol.sections import sections
from etcd_component.ssh import Login
from etcd_component.state import results
from etcd_component.state.values import is_revealed, is_secret, login_of, revealed


@dataclass(frozen=True, slots=True)
class Command:
    """A remote Command, or a copied file (CopyToRemote), in the state.

    `inputs` are without secrets: the connection always is one, standard input often. Standard
    output has none, because the agent prints no secret.
    """

    name: str
    inputs: Mapping[str, Any]
    stdout: str
    secrets: Mapping[str, Any] = field(default_factory=dict, repr=False)
    """The secret inputs in plain text; empty if they cannot be decrypted."""
    retain_on_delete: bool = False
    """Whether its removal runs nothing on the node."""

    @property
    def result(self) -> Result:
        """What its last run applied and did."""
        return results.read(self.inputs, self.stdout)

    @property
    def skips_final_snapshot(self) -> bool:
        """Whether its deletion is told to keep no final snapshot."""
        return "--no-final-snapshot" in self.text("delete").split()

    @property
    def runs_nothing(self) -> bool:
        """Whether it has no command line, and so only holds its inputs."""
        return not (self.text("create") or self.text("update") or self.text("delete"))

    @property
    def is_deferred(self) -> bool:
        """Whether it was created without a run, and waits for its first change."""
        return bool(self.text("update")) and not self.text("create")

    @property
    def login(self) -> Login | None:
        """The login that it used; None if the connection cannot be decrypted."""
        return login_of({**self.inputs, **self.secrets}) if "connection" in self.secrets else None

    @property
    def stdin(self) -> str | None:
        """Standard input, which may hold secrets."""
        value: str | None = self.secrets.get("stdin", self.inputs.get("stdin"))
        return value

    def updates_with(self, script: str) -> bool:
        """Whether this is its `update`."""
        return self.text("update") == script

    def text(self, name: str) -> str:
        """An input such as `create`, `update`, `delete` or `stdin`; empty if unset or secret."""
        value = self.inputs.get(name)
        return value if isinstance(value, str) else ""


@dataclass(frozen=True, slots=True)
class RecordedInstance:
    """An instance after the last update."""

    name: str
    cluster: str
    address: str
    """Its first address, or the last one that it has moved to; empty if unknown."""
    data_dir: str
    """Empty if unknown."""
    joined: bool
    """Whether it joined, and no destroy has uninstalled it.

    After an interrupted join it may be a member, too.
    """
    bootstrapping: bool
    """Whether it is a founding member that was waiting for others when the update ended."""
    contacted: bool
    """Whether the update changed its node, so that a removal has something to remove."""
    removes_data: bool
    """Whether its removal deletes its data (`etcd_rm_data` at the last update)."""
    lost: bool
    """Whether its removal does nothing on its node (`etcd_lost`)."""
    protected: bool
    """Whether Pulumi refuses to remove it (`etcd_safeguard`)."""
    final_snapshot: bool = False
    """Whether a destroy keeps a snapshot of the data that it deletes (`etcd_final_snapshot`)."""

    @property
    def seq(self) -> int:
        """Its number in the cluster."""
        return int(self.name.rpartition("-")[2])


@dataclass(frozen=True, slots=True)
class Resource:
    """Any resource of the state."""

    urn: str
    kind: str
    """Its type, such as `command:remote:Command`."""
    tainted: bool
    """Whether the next update is to replace it (`pulumi state taint`)."""
    protected: bool = False

    @property
    def name(self) -> str:
        """The logical name."""
        return resource_names.of_urn(self.urn)


@dataclass(frozen=True, slots=True)
class LastUpdate:
    """The state after the last update; of a new stack, it is available and empty."""

    available: bool = True
    """False for an inventory that is loaded without a state; all else is empty then."""
    instances: Mapping[str, RecordedInstance] = field(default_factory=dict)
    """By name."""
    protected: frozenset[str] = frozenset()
    """The clusters that `etcd_safeguard` protects."""
    commands: Mapping[str, Command] = field(default_factory=dict)
    """Remote Commands by logical name."""
    outputs: Mapping[tuple[str, str], Mapping[str, Any]] = field(default_factory=dict)
    """The outputs of all other resources, without secrets, by type and logical name."""
    copies: Mapping[str, Command] = field(default_factory=dict)
    """Files that were copied to nodes, by logical name."""
    resources: tuple[Resource, ...] = ()
    exported: Mapping[tuple[str, str], Mapping[str, Any]] = field(default_factory=dict, repr=False)
    """All resources as an export has them, secrets included, by type and logical name."""
    order: tuple[str, ...] = ()
    """The URNs as the engine has written them; empty for a program that gets no export."""
    records: dict[str, Any] = field(default_factory=dict, init=False, repr=False, compare=False)
    """Where `record.cluster_record` keeps what it has built from all this, by cluster."""

    def step(self, instance: str, step: Step) -> Command | None:
        """The Command for a step of an instance; None if there is none."""
        return self.commands.get(resource_names.of_step(instance, step))

    def result(self, instance: str, step: Step) -> Result:
        """What a step of an instance last applied and did; empty if it never ran."""
        return command.result if (command := self.step(instance, step)) else Result()

    def files(self, instance: str, step: Step) -> Mapping[str, str]:
        """The files that a step installed; none if they are secret."""
        return sections(command.text("stdin")) if (command := self.step(instance, step)) else {}

    def stdin(self, name: str) -> str:
        """The input of the last successful run of a Command; empty if there was none."""
        return (command.stdin or "") if (command := self.commands.get(name)) else ""

    def marked_output(self, kind: str, name: str, key: str) -> Any:
        """An output of a resource, with its secrets marked as such; None if there is none."""
        return (self.exported.get((kind, name), {}).get("outputs") or {}).get(key)

    def output(self, kind: str, name: str, key: str) -> Any:
        """The same with its secrets as plain values."""
        return revealed(self.marked_output(kind, name, key))

    def names(self, kind: str) -> list[str]:
        """The logical names of the resources of a type other than Command."""
        return [name for each, name in self.outputs if each == kind]

    def text_output(self, kind: str, name: str, key: str) -> str:
        """A text output of a resource; empty if there is none."""
        value = self.outputs.get((kind, name), {}).get(key)
        return value if isinstance(value, str) else ""

    def is_protected(self, kind: str, name: str) -> bool:
        """Whether the engine refuses to delete the resource of that type and logical name."""
        return any(
            each.protected and (each.kind, each.name) == (kind, name) for each in self.resources
        )

    def only_holds_a_value(self, resource: Resource) -> bool:
        """Whether it is a Stash, or a Command without a command line."""
        is_command = resource.kind == resource_types.COMMAND
        command = self.commands.get(resource.name) if is_command else None
        return resource.kind == resource_types.STASH or bool(command and command.runs_nothing)

    def is_stashed(self, name: str) -> bool:
        """Whether there is a Stash with that logical name."""
        return (resource_types.STASH, name) in self.outputs

    def stashed(self, name: str) -> Any:
        """The value of the Stash with that logical name; None if there is none or it is secret."""
        return self.outputs.get((resource_types.STASH, name), {}).get("output")

    def last_restore(self, cluster: str) -> tuple[int, str]:
        """Number and source of the last restore that was finished; 0 without one."""
        number, source = self.stashed(resource_names.record(cluster, "restored")) or (0, "")
        return int(number), source

    def peer_urls(self, cluster: str) -> dict[str, str]:
        """The peer URLs of a cluster's members, by name."""
        return {
            each.name: url
            for each in self.of_cluster(cluster)
            if each.joined
            and (url := self.text_output(resource_types.INSTANCE, each.name, "peer_url"))
        }

    def is_permanent(self, name: str) -> bool:
        """Whether an instance is bound to its data, so that it cannot simply be corrected.

        It can until it has joined. After an interrupted join it may be a member all the same: its
        node and the other members know, and refuse the change.
        """
        instance = self.instances.get(name)
        return not self.available or (instance is not None and instance.joined)

    def is_formed(self, cluster: str) -> bool:
        """Whether a cluster has a member, or may have one because the state is not available."""
        return not self.available or bool(self.members(cluster))

    def is_partly_destroyed(self, cluster: str) -> bool:
        """Whether a destroy has begun to delete the steps of members, which may still run.

        It holds until an update has registered them all again. No update deletes the step that
        enables authentication, and that step depends on every rollout: a destroy deletes it before
        them, and an update creates it after them.
        """
        if resource_names.authentication(cluster) in self.commands or not self._has_served(cluster):
            return False
        return any(self.step(each.name, "rollout") is None for each in self.of_cluster(cluster))

    def _has_served(self, cluster: str) -> bool:
        """Whether all members have run once, by a record that a destroy deletes after the nodes."""
        if self.is_of_release_0_2(cluster):
            # Its Stash depends on the rollouts, but its component has outputs only after them.
            return True
        is_certified = self.is_stashed(resource_names.record(cluster, "certified"))
        return is_certified or self.has_lost_credentials(cluster)

    def has_lost_credentials(self, cluster: str) -> bool:
        """Whether a destroy has deleted root's password although nodes are still installed.

        With `--continue-on-error` it keeps only what the failed steps depend on.
        """
        stashes = self.names(resource_types.STASH)
        if any(resource_names.root_password_generation(cluster, name) for name in stashes):
            return False
        has_run = self.output(resource_types.CLUSTER, cluster, "desired")
        return bool(has_run and self.installed(cluster))

    def is_of_release_0_2(self, cluster: str) -> bool:
        """Whether release 0.2 has completed the last update of a cluster."""
        outputs = self.outputs.get((resource_types.CLUSTER, cluster), {})
        return "desired" in outputs and "format" not in outputs

    def members(self, cluster: str) -> set[str]:
        """The names of the instances that have joined a cluster, lost ones included."""
        return {instance.name for instance in self.of_cluster(cluster) if instance.joined}

    def present(self, cluster: str) -> list[str]:
        """The names of a cluster's members that were not marked lost, by number."""
        return [each.name for each in self.of_cluster(cluster) if each.joined and not each.lost]

    def leaving(self, cluster: Cluster) -> list[str]:
        """Those of them that are no longer declared."""
        declared = {instance.name for instance in cluster.instances}
        return [name for name in self.present(cluster.name) if name not in declared]

    def installed(self, cluster: str) -> list[RecordedInstance]:
        """The instances of a cluster whose removal has something to remove on their nodes."""
        return [each for each in self.of_cluster(cluster) if each.contacted and not each.lost]

    def joining(self, cluster: Cluster) -> list[Instance]:
        """The instances that are yet to join."""
        members = self.members(cluster.name)
        return [instance for instance in cluster.present if instance.name not in members]

    def of_cluster(self, name: str) -> tuple[RecordedInstance, ...]:
        """The instances of a cluster, by number."""
        instances = (instance for instance in self.instances.values() if instance.cluster == name)
        return tuple(sorted(instances, key=lambda instance: instance.seq))


UNKNOWN: Final = LastUpdate(available=False)
"""The result where nothing has started to read the state."""


def parse(exported: Mapping[str, Any], within: str = "") -> LastUpdate:
    """Parse an exported state, with or without secrets in plain text.

    `within` limits it to the components of that type: a program's other resources have any name.
    """
    # Replaced resources that are pending deletion are left out.
    resources = [
        resource
        for resource in exported["deployment"].get("resources") or []
        if within in resource["urn"] and not resource.get("delete")
    ]
    by_name = {(each["type"], resource_names.of_urn(each["urn"])): each for each in resources}

    def commands(kind: str) -> dict[str, Command]:
        return {name: _command(name, by_name[kind, name]) for each, name in by_name if each == kind}

    state = LastUpdate(
        protected=frozenset(
            resource_names.of_urn(each["urn"]).removesuffix(resource_names.safeguard(""))
            for each in resources
            if each["type"] == resource_types.SAFEGUARD and each.get("protect")
        ),
        commands=commands(resource_types.COMMAND),
        outputs={
            key: _without_secrets(each.get("outputs") or {})
            for key, each in by_name.items()
            if each["type"] != resource_types.COMMAND
        },
        copies=commands(resource_types.COPY),
        resources=tuple(
            Resource(each["urn"], each["type"], bool(each.get("taint")), bool(each.get("protect")))
            for each in resources
        ),
        exported=by_name,
        order=tuple(each["urn"] for each in resources),
    )
    names = state.names(resource_types.INSTANCE)
    state = replace(state, instances={name: _instance(state, name) for name in names})
    instances = {name: _despite_destroy(state, each) for name, each in state.instances.items()}
    return replace(state, instances=instances)


def _despite_destroy(state: LastUpdate, instance: RecordedInstance) -> RecordedInstance:
    """The instance without the gaps that an unfinished destroy has left in its steps.

    A destroy deletes the step `member` without running it, so the member is there until its node is
    uninstalled. The state no longer shows an instance that never joined; it counts as a member.
    """
    node = state.step(instance.name, "node")
    if node is None or instance.lost or not state.is_partly_destroyed(instance.cluster):
        return instance
    keeps = not (node.skips_final_snapshot or state.is_of_release_0_2(instance.cluster))
    return replace(instance, joined=True, bootstrapping=False, final_snapshot=keeps)


def _command(name: str, resource: Mapping[str, Any]) -> Command:
    stdout = _without_secrets(resource.get("outputs") or {}).get("stdout")
    inputs = resource.get("inputs") or {}
    return Command(
        name,
        _without_secrets(inputs),
        stdout if isinstance(stdout, str) else "",
        {key: revealed(value) for key, value in inputs.items() if is_revealed(value)},
        retain_on_delete=bool(resource.get("retainOnDelete")),
    )


def _without_secrets(properties: Mapping[str, Any]) -> dict[str, Any]:
    """The properties without secrets, at any depth."""
    # These hold none, but a program's transform may have marked them as secret.
    shown = {
        name: revealed(properties[name]) for name in ("stdout", "certPem") if name in properties
    }
    items = {**properties, **shown}.items()
    return {name: _public(value) for name, value in items if not is_secret(value)}


def _public(value: Any) -> Any:
    if isinstance(value, Mapping):
        return _without_secrets(value)
    if isinstance(value, list):
        return [_public(item) for item in value if not is_secret(item)]
    return value


def _instance(state: LastUpdate, name: str) -> RecordedInstance:
    component = state.exported[resource_types.INSTANCE, name]
    cluster = resource_names.of_urn(component.get("parent", ""))
    lost = bool(component.get("retainOnDelete"))
    # All instances inherit the option from a cluster that has it.
    if lost and state.exported.get((resource_types.CLUSTER, cluster), {}).get("retainOnDelete"):
        options = state.output(resource_types.CLUSTER, cluster, "options") or {}
        lost = name in options.get("retainOnDelete", ())
    steps: Sequence[Step] = ("node", "guard", "member", "rollout")
    node, guard, member, rollout = (state.step(name, step) for step in steps)
    # The output of a founding member that waited for others stays in the state after it has joined.
    # Only members are rolled out.
    rolled_out = rollout is not None and command_line.proves(rollout.stdout)
    bootstrapping = member is not None and member.result.member == "waiting" and not rolled_out
    address, data_dir = (*(state.stashed(resource_names.origin(name)) or ()), "", "")[:2]
    return RecordedInstance(
        name=name,
        cluster=cluster,
        address=(node.result.moved_to if node else "") or address,
        data_dir=data_dir,
        joined=member is not None and command_line.proves(member.stdout) and not bootstrapping,
        bootstrapping=bootstrapping,
        contacted=node is not None,
        removes_data=node is not None and "data" in node.result.uninstall_removes,
        lost=lost,
        protected=member is not None and state.is_protected(resource_types.COMMAND, member.name),
        final_snapshot=guard is not None and not guard.result.no_final_snapshot,
    )
