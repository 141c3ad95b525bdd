"""Records what the program registers, without an engine.

Pulumi's mocks show only inputs. This records each registration, so that tests can check
dependencies, protection, ignored changes and secrets. The live tests cover what providers, nodes
and etcd do.
"""

import json
import logging
import zlib
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field, fields, is_dataclass
from types import MappingProxyType
from typing import Any
from unittest import mock

import pulumi
from google.protobuf.json_format import MessageToDict  # type: ignore[import-untyped]
from pulumi.runtime import mocks
from pulumi.runtime.proto import resource_pb2
from pulumi.runtime.rpc import UNKNOWN

from etcd_component import EtcdCluster, Monitor, MonitorArgs
from etcd_component.model import Cluster, Instance, Login, Node, Settings
from etcd_component.model import Monitor as MonitorModel
from etcd_component.remote_agent import agent_file, mock_run
from etcd_component.render import crl, csr
from etcd_component.resources.engine import ordering, random_values
from etcd_component.resources.engine.run import EngineRun
from etcd_component.resources.review.result import ReviewedClusters
from etcd_component.state import former_inputs
from etcd_component.state.decoding.stack import stack_record
from etcd_component.state.last_update import LastUpdate
from etcd_component.state.records.stack import UNAVAILABLE
from etcd_component.testing import EtcdMocks
from tests.unit.helpers.program import quick_sdk

FAILED = {"stdout": UNKNOWN}
"""The outputs of a Command that has failed."""

# A failed run leaves futures that are never awaited, and each would print a traceback at exit.
logging.getLogger("asyncio").setLevel(logging.CRITICAL)

SECRET = "4dabf18193072939515e22adb298388d"
PRIVATE_KEY = "-----BEGIN OPENSSH PRIVATE KEY----- of the login"
NOW = 1_700_000_000
PASSWORD = "the root password"


@dataclass(frozen=True)
class Registered:
    """A registered resource with its options."""

    type: str
    name: str
    parent: str
    inputs: dict[str, Any]
    needs: frozenset[tuple[str, str]]
    """Types and names of the resources that it depends on."""
    ignore_changes: tuple[str, ...]
    replace_on_changes: tuple[str, ...]
    hide_diffs: tuple[str, ...]
    deleted_with: str
    protect: bool
    delete_before_replace: bool
    retain_on_delete: bool
    aliases: frozenset[str]
    """Former names, under which the state may contain it."""
    outputs: dict[str, Any] = field(default_factory=dict)
    """The outputs of a component, set when it registers them."""
    input_needs: dict[str, frozenset[str]] = field(default_factory=dict, compare=False)
    """The names of the resources that each input depends on."""

    @property
    def depends_on(self) -> set[str]:
        """Names of the resources that it depends on."""
        return {name for _, name in self.needs}

    def is_secret(self, name: str) -> bool:
        """Whether this input is a secret."""
        value = self.inputs.get(name)
        return isinstance(value, dict) and SECRET in value

    @property
    def script(self) -> str:
        """All text that a failing Command may print."""
        texts = (self.inputs.get(name) for name in ("create", "update", "delete"))
        return "\n".join(text for text in texts if isinstance(text, str))


@dataclass
class Recording:
    """Everything that one run registered, by type and name."""

    resources: dict[tuple[str, str], Registered] = field(default_factory=dict)
    outputs: dict[str, Any] = field(default_factory=dict)
    secret_outputs: set[str] = field(default_factory=set)
    duplicates: list[tuple[str, str]] = field(default_factory=list)

    def command(self, name: str) -> Registered:
        """The remote Command of that name."""
        return self.resources["command:remote:Command", name]

    def stash(self, name: str) -> Registered:
        """The Stash of that name."""
        return self.resources["pulumi:index:Stash", name]

    def request(self, name: str) -> dict[str, Any]:
        """The signing request of a certificate: its key and the names it is valid for."""
        certificate = self.resources["tls:index/locallySignedCert:LocallySignedCert", name]
        request: dict[str, Any] = json.loads(certificate.inputs["certRequestPem"])
        return request

    @property
    def commands(self) -> dict[str, Registered]:
        """All remote Commands by name."""
        return {
            name: resource
            for (kind, name), resource in self.resources.items()
            if kind == "command:remote:Command"
        }

    @property
    def node_commands(self) -> dict[str, Registered]:
        """The Commands that connect to a node."""
        return {
            name: resource
            for name, resource in self.commands.items()
            if "create" in resource.inputs
        }


State = Mapping[str, dict[str, Any]]
"""Outputs of existing resources, by name."""


class _Provider(EtcdMocks):
    """With a state, and with constant texts for keys and certificates, so that runs compare."""

    def __init__(self, *, preview: bool, state: State) -> None:
        super().__init__()
        self._preview = preview
        self._state = state

    def new_resource(self, args: mocks.MockResourceArgs) -> tuple[str, dict[str, Any]]:
        """The ID of a resource and those of its outputs that are not inputs."""
        outputs: dict[str, Any] = {}
        pem_names = {
            "tls:index/privateKey:PrivateKey": "privateKeyPem",
            "tls:index/certRequest:CertRequest": "certRequestPem",
            "tls:index/selfSignedCert:SelfSignedCert": "certPem",
            "tls:index/locallySignedCert:LocallySignedCert": "certPem",
        }
        if args.typ in pem_names:
            pem = f"{pem_names[args.typ]} of {args.name}\n"
            outputs[pem_names[args.typ]] = UNKNOWN if self._preview else pem
        if args.typ == "tls:index/privateKey:PrivateKey":
            pem = f"publicKeyPem of {args.name}\n"
            outputs["publicKeyPem"] = UNKNOWN if self._preview else pem
        is_step = args.typ == "command:remote:Command" or "interpreter" in args.inputs
        if is_step and "create" in args.inputs:
            outputs["stdout"] = UNKNOWN if self._preview else mock_run.output(args.inputs)
        if args.typ == "command:local:Command" and "environment" in args.inputs:
            reading = int(args.inputs["environment"]["READING"])
            outputs["stdout"] = UNKNOWN if self._preview else str(NOW + reading)
        if args.typ == "pulumi:index:Stash":
            outputs["output"] = args.inputs["input"]
        # A certificate's ID is its serial number.
        id_ = str(serial(args.name)) if "Cert" in args.typ else f"{args.name}-id"
        return id_, outputs | self._state.get(args.name, {})


class DuplicateResourceError(Exception):
    """Two resources have the same type and name. The engine refuses the second one."""


class _Monitor(mocks.MockMonitor):
    def __init__(self, provider: _Provider, recording: Recording) -> None:
        super().__init__(provider)
        self._provider = provider
        self._recording = recording

    def RegisterResource(  # noqa: N802 - the engine's name
        self, request: resource_pb2.RegisterResourceRequest
    ) -> Any:
        if request.type == "pulumi:pulumi:Stack":  # only by the first run of a process
            return super().RegisterResource(request)  # type: ignore[no-untyped-call]
        key = request.type, request.name
        inputs = MessageToDict(request.object)
        if key in self._recording.resources:
            self._recording.duplicates.append(key)
        self._recording.resources[key] = Registered(
            type=request.type,
            name=request.name,
            parent=_name(request.parent),
            inputs=inputs,
            needs=frozenset((_type(urn), _name(urn)) for urn in request.dependencies),
            ignore_changes=tuple(request.ignoreChanges),
            replace_on_changes=tuple(request.replaceOnChanges),
            hide_diffs=tuple(request.hideDiffs),
            deleted_with=_name(request.deletedWith),
            protect=request.protect,
            delete_before_replace=request.deleteBeforeReplace,
            retain_on_delete=request.retainOnDelete,
            aliases=frozenset(alias.spec.name for alias in request.aliases),
            input_needs={
                name: frozenset(map(_name, needed.urns))
                for name, needed in request.propertyDependencies.items()
            },
        )
        id_, outputs = self._provider.new_resource(
            mocks.MockResourceArgs(request.type, request.name, inputs, request.provider)
        )
        # The base class would convert all inputs to Python and back, which takes longer.
        response = resource_pb2.RegisterResourceResponse(
            urn=self.make_urn(request.parent, request.type, request.name),
            id=id_,
            object=request.object,
        )
        response.object.update(outputs)
        return response

    def RegisterResourceOutputs(self, request: Any) -> Any:  # noqa: N802 - the engine's name
        resource = self._recording.resources.get((_type(request.urn), _name(request.urn)))
        if resource:
            resource.outputs.update(MessageToDict(request.outputs))
        return super().RegisterResourceOutputs(request)  # type: ignore[no-untyped-call]


OWNER = "0123456789abcdef"


def serial(name: str) -> int:
    """The serial number of the certificate of that name."""
    return zlib.crc32(name.encode())


def _type(urn: str) -> str:
    return urn.split("::")[2].rpartition("$")[2]


def _name(urn: str) -> str:
    return urn.rpartition("::")[2]


def run_after(state):
    """A run that has read this parsed state; None stands for no state."""
    return (
        EngineRun(stack_record(state), former_inputs.read(state))
        if state
        else EngineRun(UNAVAILABLE)
    )


def record(
    *models: Cluster,
    preview: bool = False,
    state: State = MappingProxyType({}),
    monitor: MonitorModel | None = None,
    owner: str = OWNER,
    before: LastUpdate | None = None,
    recording: Recording | None = None,
    waits: bool = True,
    now: float = NOW,
    review: bool = False,
    program: Callable[[], object] = lambda: None,
    opts: Callable[[], pulumi.ResourceOptions | None] = lambda: None,
    plan=None,
    provider=None,
) -> Recording:
    """Run the component for each model and wait until all resources are registered.

    `owner` is the ID of a new stack, and `before` the state after the last update. With `waits`,
    what a resource waits for is recorded as a dependency too. `opts` makes a cluster's options.
    A `provider` answers in place of the usual mocks, with real keys and certificates.
    """
    recording = Recording() if recording is None else recording
    can_sign = provider is not None
    provider = provider or _Provider(preview=preview, state=state)
    mocks.set_mocks(
        provider,
        project="etcd",
        stack="test",
        preview=preview,
        monitor=_Monitor(provider, recording),
    )
    shared = run_after(before)
    if not review:
        shared.state(ReviewedClusters).mark(model.name for model in models)
    shared.saved_plan = plan

    # All runs of a process share the root resource, which would keep their resources in memory.
    pulumi.runtime.get_root_resource()._childResources.clear()

    def signed_crl(ca_cert: str, ca_key: str, serials: Iterable[int]) -> bytes:
        return f"{ca_cert.strip()}, {ca_key.strip()}: {sorted(serials)}".encode()

    def depending(resources: Any, opts: Any = None) -> pulumi.ResourceOptions:
        return pulumi.ResourceOptions.merge(opts, pulumi.ResourceOptions(depends_on=[*resources]))

    @pulumi.runtime.test  # type: ignore[untyped-decorator]
    def run() -> pulumi.Output[Any]:
        program()
        clusters = [EtcdCluster(model.name, model, opts()) for model in models]
        outputs = {model.name: each.outputs for model, each in zip(models, clusters, strict=True)}
        if monitor:
            outputs["monitor"] = Monitor("monitor", MonitorArgs(monitor, clusters)).outputs
        secrets = [
            (name, pulumi.Output.from_input(value).is_secret())
            for own_outputs in outputs.values()
            for name, value in own_outputs.items()
        ]

        def store(known: list[Any]) -> None:
            recording.outputs.update(known[0])
            recording.secret_outputs.update(name for name, is_secret in known[1] if is_secret)

        return pulumi.Output.all(outputs, secrets).apply(store)

    def signing_request(key: str, **names: Any) -> str:
        return json.dumps({"key": key, **names})

    # The mocked CAs and keys are not PEM, so they cannot sign.
    with (
        mock.patch.object(crl, "sign", crl.sign if can_sign else signed_crl),
        mock.patch.object(csr, "request", csr.request if can_sign else signing_request),
        mock.patch.object(
            random_values, "identifier", lambda random: random.apply(lambda _: owner)
        ),
        mock.patch("etcd_component.resources.engine.run.current", return_value=shared),
        # States that tests export have the hash of the real file.
        mock.patch("etcd_component.resources.steps.agent_delivery._pack", agent_file.put),
        mock.patch("time.time", return_value=now),
        quick_sdk.shortcuts(),
        mock.patch.object(ordering, "after", depending if waits else ordering.after),
    ):
        run()
    if recording.duplicates:
        kind, name = recording.duplicates[0]
        raise DuplicateResourceError(f"duplicate resource {name} of type {kind}")
    return recording


def _all_fields(value):
    """Return a form of a model that also compares the fields which `==` ignores."""
    if is_dataclass(value):
        return type(value), [_all_fields(getattr(value, each.name)) for each in fields(value)]
    if isinstance(value, Mapping):
        return {key: _all_fields(each) for key, each in value.items()}
    return [*map(_all_fields, value)] if isinstance(value, tuple) else value


_RECORDED: list[tuple[Any, Recording]] = []


def recorded(*models: Cluster, **options: Any) -> Recording:
    """The result of `record`, shared by all tests with the same arguments.

    A test must not change it, and must not patch anything that the program uses.
    """
    arguments = (_all_fields((*models, options.get("monitor"))), record.__kwdefaults__ | options)
    for known_arguments, recording in _RECORDED:
        if known_arguments == arguments:
            return recording
    recording = record(*models, **options)
    _RECORDED.append((arguments, recording))
    return recording


def cluster(size: int = 1, name: str = "etcd", **settings: Any) -> Cluster:
    """The model of a cluster whose first instance is at 10.10.10.10."""
    defaults = {
        "version": "3.6.14",
        "archive_url": "https://mirror.example/v{version}/etcd-{arch}.tar.gz",
        "archive_sha256": {"amd64": "a" * 64, "arm64": "b" * 64},
        "root_password": PASSWORD,
    }
    instances = tuple(
        Instance(name, seq, node(f"10.10.10.{seq + 9}")) for seq in range(1, size + 1)
    )
    return Cluster(name, instances, Settings(**{**defaults, **settings}))


def node(address: str) -> Node:
    """The model of a machine with a complete login."""
    login = Login(
        host=address,
        port=22,
        user="admin",
        sudo=True,
        private_key=PRIVATE_KEY,
        private_key_passphrase=None,
        agent=False,
        host_key="ssh-ed25519 AAAA",
    )
    return Node(address, login)


def awaited(recording, key):
    found, todo = set(), [key]
    while todo:
        new = recording.resources[todo.pop()].needs - found
        found |= new
        todo += new
    return found
