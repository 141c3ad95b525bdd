"""Pure functions that convert a state of release 0.1 to the current format.

Keys, certificates, passwords and serial numbers stay. Each Command loses its scripts, and what it
applied is stored as a `Result` in its output. The next update runs all Commands again with the
current scripts.
"""

import re
import shlex
import uuid
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any, Final

from etcd_component.advice.text import Text
from etcd_component.model import EXTERNAL, Settings, resource_names, resource_types
from etcd_component.model.errors import ReportedError
from etcd_component.remote_agent.command_line import command_line, with_sudo
from etcd_component.render import csr
from etcd_component.render.desired_state import SCHEMA
from etcd_component.shared.protocol.result import Result
from etcd_component.state import formats
from etcd_component.state.last_update import LastUpdate
from etcd_component.state.values import as_secret, reveal

_Resource = dict[str, Any]
_Options = Mapping[str, list[list[str]]]
"""The values of each occurrence of a flag, by its name."""

_RELEASE: Final = "0.1"
"""The value of the Stash `ready` from the conversion until an update has finished."""
_KINDS: Final = {"plain": "generic"}
"""A kind of client in release 0.1, and its current name."""
_CLUSTER, _MONITOR = "etcd:index:Cluster", "etcd:index:Monitor"
_TYPE: Final = re.compile(r"\betcd(?=:index:(Cluster|Monitor|Instance|Pki|Client|Safeguard)\b)")
_COMMAND: Final = "command:remote:Command"
_REQUEST: Final = "tls:index/certRequest:CertRequest"
_BUILT_IN: Final = "pulumi:providers:pulumi"
_RENAMED: Final = {
    "place": "origin",
    "genesis": "bootstrap",
    "seat": "member",
    "undeclared": "declared",
}
"""The last word of a logical name in release 0.1, and its current equivalent."""
_STEP: Final = re.compile(
    r"(node|binary|tls|config|exporter|seat|lost|rollout|software|dashboards|secrets|serve)$"
)
_OF_CLUSTER: Final = re.compile(r"(access|undeclared|role|user)(?:$|(?<=role)-|(?<=user)-)")
_SCRIPTS: Final = ("create", "update", "delete")
_VALUES: Final = {"learner": 0, "remove": 0, "remove-data": 0, "remove-software": 0}
"""The number of values of each flag that does not take exactly one, except for permissions."""
_PERMISSIONS: Final = ("read", "write", "readwrite")

_REFUSAL: Final = (
    "this step dates from release 0.1, so nothing was done. Restore the inventory as it was before"
    " the migration, run pulumi up, then repeat the edit"
)
PLACEHOLDER: Final = command_line(["sh", "-c", f'echo "{_REFUSAL}" >&2; exit 1'])
"""The command line that replaces each script, and always fails.

Without any script, a deletion would succeed and leave a member running.
"""


def is_pending(previous: LastUpdate, cluster: str) -> bool:
    """Return whether a cluster was converted, and no update of it has finished since."""
    ready = resource_names.record(cluster, "ready")
    return previous.text_output(resource_types.STASH, ready, "input") == _RELEASE


def convert(deployment: Mapping[str, Any]) -> dict[str, Any]:
    """Convert an exported deployment, whose secrets must be plain text, to the current format.

    Raises ReportedError if a later release has claimed machines in it too.
    """
    own = _map_to_components(deployment["resources"])
    resources = [
        dict(each)
        for each in deployment["resources"]
        # Drop a replaced key or certificate that an interrupted update has not deleted yet.
        if not (each.get("delete") and each["urn"] in own and each["type"].startswith("tls:"))
    ]
    former = [each for each in resources if each["urn"] in own]
    if not any(resource_types.PACKAGE in each["urn"] for each in resources):
        resources, moved = _Conversion(resources, own).result()
    elif not any("delete" in each.get("inputs", ()) for each in former):
        # Release 0.1 was run on a converted stack, and the machines refused it. So drop the
        # resources that it has added.
        resources = [each for each in resources if each["urn"] not in own]
        moved = dict.fromkeys(own, "")
    else:
        raise ReportedError(
            Text(
                "the state has clusters of release 0.1 and of a later one, which was run on it."
                " Import the state from before that run ({pulumi:stack import --file FILE}), then"
                " repeat this"
            )
        )
    for resource in resources:
        _redirect(resource, moved)
    # Drop the pending operations of release 0.1's own resources, which are safe to repeat.
    pending = deployment.get("pending_operations") or ()
    others = [each for each in pending if not _TYPE.search(each["resource"]["urn"])]
    return {**deployment, "resources": resources, "pending_operations": others}


def _map_to_components(resources: Sequence[_Resource]) -> dict[str, str]:
    """Map the URN of each resource of release 0.1 to the URN of its cluster or monitor.

    A cluster or monitor maps to itself.
    """
    parents = {each.get("parent") for each in resources if formats.is_from_release_0_1(each)}
    own: dict[str, str] = {}
    for resource in resources:
        urn = resource["urn"]
        if resource["type"] in {_CLUSTER, _MONITOR} and urn in parents:
            own[urn] = urn
        elif resource.get("parent") in own:
            own[urn] = own[resource["parent"]]
    return own


class _Conversion:
    """The conversion of one state's resources, in place and in their order."""

    def __init__(self, resources: list[_Resource], own: Mapping[str, str]) -> None:
        self._resources, self._own = resources, own
        self._before = {each["urn"]: reveal(each) for each in resources}
        self._moved: dict[str, str] = {}
        stack = resources[0]["urn"].rsplit("::", 2)[0]
        self._provider = next(
            (each for each in resources if each["urn"] == f"{stack}::{_BUILT_IN}::default"),
            {"urn": f"{stack}::{_BUILT_IN}::default", "type": _BUILT_IN, "custom": True},
        )
        self._provider.setdefault("id", str(uuid.uuid4()))

    def result(self) -> tuple[list[_Resource], dict[str, str]]:
        """Convert the resources, and return them with a map from old URNs to new URNs."""
        kept = [self._provider]
        for resource in self._resources:
            if resource is self._provider or self._is_dropped(resource):
                continue
            kept.append(resource)
            if (urn := resource["urn"]) in self._own:
                self._convert(resource)
                self._moved[urn] = resource["urn"]
        clusters = [urn for urn in self._own if self._before[urn]["type"] == _CLUSTER]
        return [*kept, *map(self._make_ready_stash, clusters)], self._moved

    def _is_dropped(self, resource: _Resource) -> bool:
        """Return whether a resource is a cluster's signing request, which the conversion drops.

        If so, also redirect the request's dependents to its key.
        """
        root = self._before.get(self._own.get(resource["urn"], ""), {})
        if resource["type"] != _REQUEST or root.get("type") != _CLUSTER:
            return False
        keys = self._dependencies(resource["urn"], resource_types.PRIVATE_KEY)
        self._moved[resource["urn"]] = self._moved[keys[0]["urn"]] if keys else ""
        return True

    def _dependencies(self, urn: str, kind: str) -> list[_Resource]:
        needed = (self._before.get(each, {}) for each in self._before[urn].get("dependencies", ()))
        return [each for each in needed if each.get("type") == kind]

    def _find_commands(self, root: str, pattern: str) -> Iterator[_Resource]:
        """Yield a cluster's unconverted Commands whose names match `pattern`.

        The pattern is for the part of the name after the cluster's name.
        """
        prefix = re.escape(f"{resource_names.of_urn(root)}-")
        for urn, each in self._before.items():
            is_own = self._own.get(urn) == root and each["type"] == _COMMAND
            if is_own and re.fullmatch(prefix + pattern, resource_names.of_urn(urn)):
                yield each

    def _convert(self, resource: _Resource) -> None:
        urn, kind = resource["urn"], resource["type"]
        root, name = self._own[urn], resource_names.of_urn(urn)
        if kind == _COMMAND:
            name = self._convert_command(resource, root)
        elif kind == resource_types.CERTIFICATE and self._before[root]["type"] == _CLUSTER:
            self._convert_certificate(resource)
        elif kind == _CLUSTER:
            resource["outputs"] = self._cluster_outputs(urn)
        elif kind == _MONITOR:
            resource["outputs"] = {
                **resource.get("outputs", {}),
                "options": self._options_output(urn),
            }
        resource["type"] = _TYPE.sub("etcd-component", resource["type"])
        stack, types, _ = urn.rsplit("::", 2)
        parents = _TYPE.sub("etcd-component", types).split("$")[:-1]
        resource["urn"] = f"{stack}::{'$'.join([*parents, resource['type']])}::{name}"

    def _convert_certificate(self, resource: _Resource) -> None:
        """Record the signing request that the current release would make.

        With any other request, the next update would replace the certificate.
        """
        for request in self._dependencies(resource["urn"], _REQUEST):
            inputs, recorded = request["inputs"], reveal(resource["inputs"]["certRequestPem"])
            if request["outputs"]["certRequestPem"] != recorded:
                continue  # An interrupted update was about to replace it.
            pem = csr.request(
                inputs["privateKeyPem"],
                common_name=inputs["subject"]["commonName"],
                organisation=inputs["subject"]["organization"],
                dns_names=inputs.get("dnsNames") or (),
                ip_addresses=inputs.get("ipAddresses") or (),
            )
            for side in ("inputs", "outputs"):
                resource[side] = {**resource[side], "certRequestPem": pem}

    # ---- Commands

    def _convert_command(self, resource: _Resource, root: str) -> str:
        """Convert a Command, and return its new name. The program's own Commands stay unchanged."""
        name, inputs = resource_names.of_urn(resource["urn"]), reveal(resource["inputs"])
        parent = resource["parent"]
        if inputs["connection"]["host"] == "nowhere.invalid":
            prefix = f"{resource_names.of_urn(parent)}-"
            what, value = self._stash_for(name.removeprefix(prefix), inputs, root)
            self._turn_into_stash(resource, value, value)
            return prefix + what
        if self._before[parent]["type"] == _CLUSTER:
            step = _OF_CLUSTER.match(name.removeprefix(f"{resource_names.of_urn(root)}-"))
        else:
            step = _STEP.search(name)
        if step is None or not _TYPE.match(self._before[parent]["type"]):
            return name
        changed = _scripts(step[1], inputs) | self._other_inputs(step[1], name, root)
        proof = f"{_result(step[1], inputs).encode()}release 0.1 [etcd-node {step[1]} done]"
        stdout = proof if inputs.get("create") else ""  # Nothing ran on a machine that was lost.
        for side, more in (("inputs", {}), ("outputs", {"stdout": stdout})):
            values = {**resource.get(side, {}), **changed, **more}
            resource[side] = {key: value for key, value in values.items() if value is not None}
        return name.removesuffix(step[1]) + _RENAMED[step[1]] if step[1] in _RENAMED else name

    def _other_inputs(self, step: str, name: str, root: str) -> dict[str, Any]:
        if step == "undeclared":
            commands = [
                *self._find_commands(root, "undeclared"),
                *self._find_commands(root, "user-.*"),
            ]
            lines = (line for each in commands for line in each["inputs"]["stdin"].splitlines())
            return {"stdin": as_secret("".join(f"{line}\n" for line in dict.fromkeys(lines)))}
        if step != "node":
            return {}
        # Set `triggers` to the value that the current release passes. With any other value, Pulumi
        # would replace the Command, and so uninstall the machine. Drop the standard input, in which
        # release 0.1 sent its program for the node.
        owner = resource_names.owner_of(name, "node")
        if self._before[root]["type"] == _MONITOR:
            return {"triggers": [resource_names.address_of_monitor(owner)], "stdin": None}
        (place,) = self._find_commands(root, f"{owner.rpartition('-')[2]}-place")
        return {"triggers": place["inputs"]["triggers"][:1], "stdin": None}

    def _stash_for(self, what: str, inputs: Mapping[str, Any], root: str) -> tuple[str, Any]:
        """Return the name and the value of the Stash for a Command that only held its inputs."""
        triggers, secret = inputs.get("triggers") or [], as_secret(inputs.get("stdin") or "")
        if what.startswith("root-password"):
            # The trigger is the ID of the run that created the password. In the first run it equals
            # the stack's ID, so store it as `begun`, which marks a cluster's first password that
            # way.
            return what, {"password": secret, "begun": "".join(triggers)}
        if what.startswith("password"):
            return what, secret
        if what in _RENAMED:
            return _RENAMED[what], triggers
        return re.sub("given-[0-9a-f]{8}", lambda _: self._external_ca_label(root), what), triggers[
            0
        ]

    def _external_ca_label(self, cluster: str) -> str:
        """Return the label of the external CA, which is the first CA in a bundle."""
        stdin = next(self._find_commands(cluster, r"\d+-tls"))["inputs"]["stdin"]
        found = re.search(r"-----BEGIN CERTIFICATE-----[^-]+", stdin)
        pem = (
            "".join(f"{line}\n" for line in map(str.strip, found[0].splitlines())) if found else ""
        )
        return Settings(version="", archive_url="", ca_cert=pem).label_of(EXTERNAL)

    def _turn_into_stash(self, resource: _Resource, value: Any, output: Any) -> None:
        for option in ("additionalSecretOutputs", "ignoreChanges", "replaceOnChanges"):
            resource.pop(option, None)
        resource.update(
            type=resource_types.STASH,
            provider=f"{self._provider['urn']}::{self._provider['id']}",
            inputs={"input": value},
            outputs={"input": value, "output": output},
            propertyDependencies={},
        )

    # ---- clusters

    def _cluster_outputs(self, urn: str) -> dict[str, Any]:
        outputs, cluster = self._before[urn].get("outputs", {}), resource_names.of_urn(urn)

        def declared(kind: str) -> Iterator[tuple[str, _Options]]:
            for options in (
                _options(each["inputs"]) for each in self._find_commands(urn, f"{kind}-.*")
            ):
                yield options["name"][0][0], options

        kinds = {name: each["kind"] for name, each in outputs.get("clients", {}).items()}
        desired = {
            "schema": SCHEMA,
            "roles": {name: _permissions(options) for name, options in declared("role")},
            "users": {name: [role for (role,) in each["role"]] for name, each in declared("user")},
            "clients": {name: _KINDS.get(kind, kind) for name, kind in kinds.items()},
            "backup": {},
        }
        options = self._options_output(urn)
        options["protect"].append(resource_names.record(cluster, "ready"))
        return {
            "format": formats.CURRENT,
            "endpoints": outputs.get("endpoints", []),
            "desired": desired,
            "options": options,
        }

    def _options_output(self, root: str) -> dict[str, list[str]]:
        """Return the output `options` of a component; see `reading`."""
        own = [self._before[urn] for urn in self._own if self._own[urn] == root]
        return {
            option: [
                re.sub("-seat$", "-member", resource_names.of_urn(each["urn"]))
                for each in own
                if each.get(option)
            ]
            for option in ("protect", "retainOnDelete")
        }

    def _make_ready_stash(self, cluster: str) -> _Resource:
        """Return the Stash `ready`, which the next complete update changes.

        Until then the Stash is protected and depends on everything, so a destroy deletes nothing.
        """
        types, _, name = self._moved[cluster].rpartition("::")
        roots = {cluster, *(urn for urn in self._own if self._before[urn]["type"] == _MONITOR)}
        resource = {
            "urn": f"{types}${resource_types.STASH}::{resource_names.record(name, 'ready')}",
            "custom": True,
            "id": str(uuid.uuid4()),
            "parent": cluster,
            "protect": True,
            "dependencies": [urn for urn, root in self._own.items() if root in roots - {urn}],
        }
        self._turn_into_stash(resource, _RELEASE, output=True)
        return resource


def _scripts(step: str, inputs: Mapping[str, Any]) -> dict[str, str | None]:
    """Return the placeholder for each script that the step still has, and None for the others."""
    sudo = "sudo -n " in str(inputs.get("create"))
    today = ("delete",) if step in {"role", "user"} else _SCRIPTS
    placeholder = with_sudo(PLACEHOLDER, sudo=sudo)
    return {name: placeholder if name in today and inputs.get(name) else None for name in _SCRIPTS}


def _options(inputs: Mapping[str, Any]) -> _Options:
    """Return the options of the script that ran last, and of the delete script."""
    scripts = inputs.get("update") or inputs.get("create") or "", inputs.get("delete") or ""
    words = iter(shlex.split("\n".join(scripts).replace(" \\\n", " ")))
    options: dict[str, list[list[str]]] = defaultdict(list)
    for flag in (word[2:] for word in words if word.startswith("--")):
        values = [next(words) for _ in range(_VALUES.get(flag, 1))]
        if flag in _PERMISSIONS:
            keys = [next(words) for _ in range(2 if values == ["range"] else 1)]
            options["permission"].append([flag, *values, *keys])
        else:
            options[flag].append(values)
    return options


def _permissions(options: _Options) -> list[list[str | None]]:
    return [[*words, None][:4] for words in options["permission"]]


def _result(step: str, inputs: Mapping[str, Any]) -> Result:
    options = _options(inputs)
    texts = ("data", "method", "version", "url", "sha256-amd64", "sha256-arm64", "to")
    numbers = {"reseat": "rejoin", "repair": "repair"}
    removes = (what for what in ("data", "software") if options[f"remove-{what}"])
    result = Result(
        uninstall_removes=tuple(removes),
        learner=bool(options["learner"]),
        remove=step == "undeclared" and bool(options["remove"]),
        member="running" if step == "seat" else "",
    )
    result.apply(
        {flag.replace("-", "_"): options[flag][0][0] for flag in texts if options[flag]}
        | {name: int(options[flag][0][0]) for flag, name in numbers.items() if options[flag]}
        | {"revoked": [entry for (entry,) in options["revoked"]]}
    )
    return result


def _redirect(resource: _Resource, moved: Mapping[str, str]) -> None:
    """Make a resource refer to the new URNs. An empty new URN means a dropped resource."""

    def new(urns: Iterable[str] | None) -> list[str]:
        return [*dict.fromkeys(filter(None, (moved.get(urn, urn) for urn in urns or ())))]

    for key in resource.keys() & {"parent", "deletedWith"}:
        resource[key] = moved.get(resource[key], resource[key])
    for key in resource.keys() & {"dependencies", "replaceWith"}:
        resource[key] = new(resource[key])
    if by_property := resource.get("propertyDependencies"):
        resource["propertyDependencies"] = {key: new(urns) for key, urns in by_property.items()}
    provider, _, identifier = resource.get("provider", "").rpartition("::")
    if provider in moved:
        resource["provider"] = f"{moved[provider]}::{identifier}"
