"""The desired clusters, members and files of a stack, read from its Pulumi state.

Not from the inventory: an edit that was not applied yet is no drift, and a preview shows it. The
expected files are the texts that were sent to the nodes.
"""

import json
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any
from urllib.parse import urlsplit

from etcd_component.agent.runtime.result import Result
from etcd_component.agent.system.files import sections
from etcd_component.model import resource_names, resource_types
from etcd_component.model.errors import ReportedError
from etcd_component.model.resource_names import Step
from etcd_component.remote_agent.command_line import without_sudo
from etcd_component.render import desired_state
from etcd_component.ssh import Login
from etcd_component.state import results
from etcd_component.state.values import login_of, revealed
from etcd_component.status import access
from etcd_component.status.access import UsersAndRoles
from etcd_component.status.facts import FormerMember


@dataclass(frozen=True, slots=True)
class Files:
    """The files on a node, and the login to inspect them."""

    login: Login
    program: str
    """SHA-256 of the agent."""
    owner: str
    """The stack that claims the node."""
    data_dir: str
    settings: str
    """etcd.yaml without the join settings."""
    unit: str
    ca: str
    certificate: str
    revoked: str
    """The revocation list, DER in base64; empty if there is none yet."""
    rolled_out: bool
    """Whether the last update restarted the member with these files where needed."""
    repair: int
    """The applied value of `etcd_repair`."""
    exporter: tuple[str, ...] = ()
    """The systemd units that export node metrics, in the order of their creation."""
    rejoin: int = 0
    """The applied value of `etcd_rejoin`."""


@dataclass(frozen=True, slots=True)
class DesiredMember:
    """A declared instance."""

    name: str
    client_url: str
    peer_url: str
    version: str
    learner: bool
    files: Files | None
    """None until an update has installed them."""

    @property
    def address(self) -> str:
        """Its host in the inventory."""
        return urlsplit(self.client_url).hostname or ""


@dataclass(frozen=True, slots=True)
class DesiredCluster:
    """A declared cluster, with the credentials of a client."""

    name: str
    members: tuple[DesiredMember, ...]
    ca: str
    client_certificate: str
    client_key: str = field(repr=False)
    root_passwords: tuple[str, ...] = field(repr=False)
    """The desired one, then the one before, which is valid until an update has changed it."""
    access: UsersAndRoles | None = None
    """Users and roles; None until an update has created them."""
    missing: tuple[tuple[str, str], ...] = ()
    """Member and message for each missing step; if there is any, the cluster is not formed."""
    restoring: int = 0
    """The number of a restore that an update began and did not finish; 0 without one."""
    left_behind: tuple[FormerMember, ...] = ()
    """The instances that are marked lost, if the cluster was ever restored."""


def read(state: Mapping[str, Any], stack: str) -> tuple[DesiredCluster, ...]:
    """The clusters of an exported deployment, whose secrets must be in plain text.

    Raises ReportedError when there is none yet.

    Outputs of the stack are not used: Pulumi drops them when an update fails, which is when people
    ask. Those of components stay.
    """
    resources = _StateResources(state.get("resources") or [])
    formed = {cluster.name: cluster for cluster in _clusters(resources)}
    clusters = tuple(
        formed.get(name) or _unformed(resources, name)
        for name in resources.names(resource_types.CLUSTER)
    )
    if not clusters:
        raise ReportedError(f"the stack {stack} has no cluster yet; run `pulumi up`")
    return clusters


def formed_clusters(state: Mapping[str, Any]) -> tuple[DesiredCluster, ...]:
    """The clusters that are formed. Raises ReportedError."""
    return tuple(_clusters(_StateResources(state.get("resources") or [])))


class _StateResources:
    """The resources of a state by type and name, without those that are pending deletion."""

    def __init__(self, resources: Iterable[Mapping[str, Any]]) -> None:
        # A cluster may have the name of the monitor.
        present = [
            resource
            for resource in resources
            if not resource.get("delete")
            and not resource_types.is_within(resource["urn"], resource_types.MONITOR)
        ]
        self._by_name = {
            (resource["type"], _name(resource["urn"])): resource for resource in present
        }
        # A role may have the name of a Command of an instance.
        self._of_instances = {
            _name(resource["urn"])
            for resource in present
            if resource["type"] == resource_types.COMMAND
            and resource_types.is_within(resource["urn"], resource_types.INSTANCE)
        }

    def step(self, instance: str, step: Step) -> Mapping[str, Any]:
        """The inputs of a Command of an instance; empty if there is none."""
        return self.part(resource_types.COMMAND, resource_names.of_step(instance, step), "inputs")

    def claim(self, instance: str) -> Result:
        """The result of the step that installs the agent on an instance's node."""
        name = resource_names.of_step(instance, "node")
        stdout = self.part(resource_types.COMMAND, name, "outputs").get("stdout", "")
        return results.read(revealed(self.step(instance, "node")), revealed(stdout))

    def part(self, kind: str, name: str, part: str) -> Mapping[str, Any]:
        properties: Mapping[str, Any] = self._by_name.get((kind, name), {}).get(part) or {}
        return properties

    def key_of(self, certificate: str) -> Any:
        """The private key of a certificate; None if there is none.

        The name of a key has its generation, and during an update there may be two.
        """
        dependencies = (
            self._by_name.get((resource_types.CERTIFICATE, certificate), {}).get("dependencies")
            or []
        )
        names = [name for name in map(_name, dependencies) if name.startswith(certificate)]
        keys = (
            self.part(resource_types.PRIVATE_KEY, name, "outputs").get("privateKeyPem")
            for name in names
        )
        return next(filter(None, keys), None)

    def desired(self, kind: str, name: str) -> Mapping[str, Any]:
        """The `desired` output of a component; empty if it has none. Raises ReportedError."""
        outputs = self.part(kind, name, "outputs")
        document: Mapping[str, Any] = revealed(outputs.get("desired") or {})
        if document and document.get("schema") != desired_state.SCHEMA:
            raise ReportedError(
                f"the state of {name} was written by another version of this program; run"
                " `pulumi up`"
            )
        return document

    def names(self, kind: str) -> list[str]:
        """The names of all components of that type."""
        return sorted(name for type_, name in self._by_name if type_ == kind)

    def instances(self) -> list[str]:
        """The names of all instances that have files on a node and are not marked lost."""
        owners = {resource_names.owner_of(name, "config") for name in self._of_instances}
        return self.not_lost(filter(None, owners))

    def not_lost(self, names: Iterable[str]) -> list[str]:
        """The instances that are not marked lost, ordered by number."""
        remaining = [name for name in names if not self.step(name, "lost")]
        return sorted(remaining, key=lambda name: int(name.rpartition("-")[2]))


def _name(urn: str) -> str:
    return urn.rpartition("::")[2]


def _clusters(resources: _StateResources) -> Iterator[DesiredCluster]:
    documents = [_desired_member(resources, name) for name in resources.instances()]
    for name in sorted({document["cluster"] for document in documents}):
        instances = [document for document in documents if document["cluster"] == name]
        members = tuple(_member(document, resources) for document in instances)
        passwords = next(
            filter(None, (_passwords(resources, document["name"]) for document in instances)), ()
        )
        signed = resources.part(
            resource_types.CERTIFICATE, resource_names.admin_certificate(name), "outputs"
        )
        key = resources.key_of(resource_names.admin_certificate(name))
        bundles = dict.fromkeys(member.files.ca for member in members if member.files)
        if passwords and key and signed and bundles:
            begun, done = _restores(resources, name, instances)
            yield DesiredCluster(
                name,
                members,
                # During a CA rotation the bundles differ.
                "".join(bundles),
                revealed(signed["certPem"]),
                revealed(key),
                passwords,
                access.declared(resources.desired(resource_types.CLUSTER, name)),
                restoring=begun if begun > done else 0,
                left_behind=tuple(_lost(resources, name)) if begun else (),
            )


def _restores(
    resources: _StateResources, cluster: str, instances: Iterable[Mapping[str, Any]]
) -> tuple[int, int]:
    """The numbers of the last restore that reached a node, and of the last one that ended."""
    record = resources.part(
        resource_types.STASH, resource_names.record(cluster, "restored"), "outputs"
    )
    # Until it ends, a state has the number in its Commands only.
    begun = max(resources.claim(document["name"]).restored for document in instances)
    return begun, int(revealed(record.get("output") or [0])[0])


def _lost(resources: _StateResources, cluster: str) -> Iterator[FormerMember]:
    for name in resources.names(resource_types.INSTANCE):
        document = resources.desired(resource_types.INSTANCE, name)
        if document.get("cluster") == cluster and resources.step(name, "lost"):
            yield FormerMember(name, document["client_url"])


_STEPS: Mapping[Step, str] = {
    "node": "its node is not claimed yet",
    "tls": "it has no certificate yet",
    "config": "it has no configuration yet",
    "member": "it has not joined yet",
}
"""The message for a missing Command of an instance, in the order of an update."""


def _unformed(resources: _StateResources, name: str) -> DesiredCluster:
    """A cluster that no update has completed, with what is missing."""
    instances = [
        document
        for instance in resources.not_lost(resources.names(resource_types.INSTANCE))
        if (document := resources.desired(resource_types.INSTANCE, instance)).get("cluster") == name
    ]
    missing = tuple(
        (document["name"], message)
        for document in instances
        if (message := _missing_step(resources, document["name"]))
    )
    return DesiredCluster(
        name,
        tuple(_member(document, resources) for document in instances),
        "",
        "",
        "",
        (),
        missing=missing or (("", "it has no client certificate yet"),),
    )


def _missing_step(resources: _StateResources, instance: str) -> str:
    """The message for the first missing Command of an instance; empty if there is none."""
    return next(
        (message for step, message in _STEPS.items() if not resources.step(instance, step)),
        "",
    )


def _desired_member(resources: _StateResources, name: str) -> Mapping[str, Any]:
    document = resources.desired(resource_types.INSTANCE, name)
    if not document:
        raise ReportedError(
            f"the state of {name} is incomplete: an update was interrupted, or another version of"
            " this program wrote it; run `pulumi up`"
        )
    return document


def _passwords(resources: _StateResources, name: str) -> tuple[str, ...]:
    """Root's passwords, from the standard input of a join Command."""
    stdin = resources.step(name, "member").get("stdin")
    lines = revealed(stdin).splitlines() if stdin else []
    return tuple(str(json.loads(line)["password"]) for line in lines)


def _member(document: Mapping[str, Any], resources: _StateResources) -> DesiredMember:
    name = document["name"]
    installed: Sequence[Step] = ("node", "tls", "config", "rollout", "exporter")
    steps = {step: resources.step(name, step) for step in installed}
    return DesiredMember(
        name,
        document["client_url"],
        document["peer_url"],
        document["version"],
        document["learner"],
        _files(document, steps, resources.claim(name))
        if steps["node"] and steps["tls"] and steps["config"]
        else None,
    )


def _files(
    document: Mapping[str, Any], steps: Mapping[Step, Mapping[str, Any]], claim: Result
) -> Files:
    config = sections(revealed(steps["config"]["stdin"]))
    pki = sections(revealed(steps["tls"]["stdin"]))
    (unit,) = (text for name, text in config.items() if name.endswith(".service"))
    return Files(
        login_of(steps["config"]),
        document["program"],
        document["owner"],
        document["data_dir"],
        config["etcd.yaml"],
        unit,
        pki["ca.crt"],
        pki["server.crt"],
        pki.get("revoked.crl", "").strip(),
        # Whether both Commands last ran with the desired inputs.
        document["program"] == claim.agent
        and document["rollout"] == without_sudo(revealed(steps["rollout"].get("create") or "")),
        int(document["repair"]),
        tuple(sections(revealed(steps["exporter"].get("stdin", ""))).values()),
        int(document["rejoin"]),
    )
