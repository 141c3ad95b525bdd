"""Read and edit a step in the state: its resource type, and the inputs that hold its login.

A step reaches its machine by one of two transports. The built-in transport uses the remote
resources of Pulumi's `command` plugin. With OpenSSH, a step is a local Command that runs the
launcher, our shell script around `ssh`, or a stub, a short script that runs the launcher from a
file. `resources/engine/transport.py` registers these resources.
"""

import json
import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from enum import Enum, auto
from pathlib import PurePosixPath
from typing import Any, Final

from etcd_component.model import resource_names, resource_types, unnamed_keys
from etcd_component.model.login import DIAL_ATTEMPTS, DIAL_SECONDS, KnownMachine, Transport
from etcd_component.remote_agent import agent_file
from etcd_component.remote_agent.command_line import receive, with_sudo
from etcd_component.shared.machine.node_services import SERVICES
from etcd_component.ssh import DEFAULT_PORT, Login, launcher, launcher_stub
from etcd_component.ssh.sudo import sudo_password
from etcd_component.state.values import as_file_asset, as_secret, is_revealed, reveal

REMOTE_COMMAND: Final = "command:remote:Command"
_REMOTE_COPY: Final = "command:remote:CopyToRemote"
_LIMITS: Final = {"dialErrorLimit": DIAL_ATTEMPTS, "perDialTimeout": DIAL_SECONDS}
_BY_INPUT: Final = "propertyDependencies"
_HIDDEN: Final = f"interpreter[{launcher.SCRIPT_INDEX}]"
_REMOVES_ACCESS: Final = re.compile(" drop-(role|user) --cluster ")

SCRIPTS: Final = ("create", "update", "delete")
CONNECTION: Final = "connection"
"""The property with the login of a step of the built-in transport."""
LOGIN_INPUTS: Final = (CONNECTION, "interpreter")
"""The inputs that change with a step's login, apart from sudo in its scripts."""


class StepKind(Enum):
    """What a step does on its machine."""

    COMMAND = auto()
    UPLOAD = auto()


_KINDS: Final = {REMOTE_COMMAND: StepKind.COMMAND, _REMOTE_COPY: StepKind.UPLOAD}


def kind_of(resource: Mapping[str, Any]) -> StepKind | None:
    """Return the kind of step that an exported resource is, or None if it is not a step.

    The resource needs only the keys `type` and `inputs`.
    """
    if resource["type"] != resource_types.LOCAL_COMMAND:
        return _KINDS.get(resource["type"])
    if (arguments := _arguments(resource.get("inputs") or {})) is None:
        return None
    return StepKind.UPLOAD if "upload" in arguments else StepKind.COMMAND


def transport_of(step: Mapping[str, Any]) -> Transport:
    """Return the transport of an exported step, whose secrets may be encrypted."""
    return Transport.BUILTIN if step["type"] in _KINDS else Transport.OPENSSH


def by_component(
    resources: Sequence[Mapping[str, Any]],
) -> Iterator[tuple[str, Mapping[str, Any]]]:
    """Yield each step as a pair of its cluster's name, empty for the monitor, and the step.

    A program may give our components further children, so the name of a step is checked too.
    """
    components = (each for each in resources if each["type"] == resource_types.CLUSTER)
    clusters = sorted((resource_names.of_urn(each["urn"]) for each in components), reverse=True)
    for step in filter(kind_of, resources):
        urn, name = step["urn"], resource_names.of_urn(step["urn"])
        if resource_types.is_within(urn, resource_types.MONITOR):
            if resource_names.is_step_of_monitor(name):
                yield "", step
        elif resource_types.PACKAGE in urn:
            owners = (each for each in clusters if resource_names.is_step_of(each, name, SERVICES))
            if cluster := next(owners, ""):
                yield cluster, step


def is_step(urn: str) -> bool:
    """Return whether a resource is a step, for an event of the engine that has only its URN."""
    kind = resource_types.of_urn(urn)
    if kind != resource_types.LOCAL_COMMAND:
        return kind in _KINDS
    is_clock = urn.endswith(resource_names.clock("")) and not re.search("-(role|user)-", urn)
    return not (is_clock or resource_types.is_within(urn, resource_types.CLIENT))


def keys_of_command(name: str) -> list[tuple[str, str]]:
    """Return each pair of type and name under which a saved plan may list a step with scripts."""
    return [(REMOTE_COMMAND, name), (resource_types.LOCAL_COMMAND, name)]


def uploaded_file(inputs: Mapping[str, Any]) -> tuple[str, str]:
    """Return the path on the machine and the SHA-256 of an upload; each is empty if unknown."""
    if arguments := _arguments(inputs):
        return arguments.get("target", ""), arguments.get("upload", "")
    path, source = inputs.get("remotePath"), inputs.get("source")
    sha256 = source.get("hash", "") if isinstance(source, Mapping) else ""
    return path if isinstance(path, str) else "", sha256


def launcher_text(inputs: Mapping[str, Any]) -> str:
    """Return the launcher or stub that a step has recorded; empty for the built-in transport."""
    return reveal(inputs["interpreter"])[launcher.SCRIPT_INDEX] if _arguments(inputs) else ""


def runs_in_destroy(delete: str) -> bool:
    """Return whether the destroy of a whole stack may run a step's delete script.

    It skips those of users and roles, which are deleted with the step that enables authentication.
    """
    return bool(delete) and not _REMOVES_ACCESS.search(delete)


def login_for_deletion(inputs: Mapping[str, Any], login: Login) -> Login:
    """Return a step's login as its deletion would use it, with the recorded launcher."""
    script = launcher_text(inputs)
    return login if launcher_stub.is_stub(script) else sudo_password.as_recorded(login, script)


def readable_login(
    public: Mapping[str, Any], secrets: Mapping[str, Any], known: tuple[KnownMachine, ...]
) -> Login | None:
    """Return the login in a step's public and decrypted inputs; None if it is still encrypted."""
    inputs = {**public, **secrets}
    return login_of(inputs, known) if _is_readable(secrets) or _arguments(inputs) else None


def login_of(inputs: Mapping[str, Any], known: tuple[KnownMachine, ...] = ()) -> Login:
    """Return the login of a step, whose `inputs` must have secrets in plain text."""
    script = reveal(inputs.get("delete") or inputs.get("create") or inputs.get("update"))
    sudo = str(script).startswith("sudo")
    if arguments := _arguments(inputs):
        login = launcher.parse_login(arguments, sudo=sudo)
        return replace(login, is_personal=False, known_machines=known)
    return replace(_login(reveal(inputs["connection"]), sudo=sudo), known_machines=known)


def known_machines(resources: Iterable[Mapping[str, Any]]) -> tuple[KnownMachine, ...]:
    """Return the machines whose step `node` pins a host key, as far as it can be decrypted."""
    known: list[KnownMachine] = []
    for each in resources:
        urn, inputs = each["urn"], each.get("inputs") or {}
        name = resource_names.owner_of(resource_names.of_urn(urn), "node")
        parents = resource_types.INSTANCE, resource_types.MONITOR
        is_claim = name and any(resource_types.is_within(urn, parent) for parent in parents)
        if is_claim and _is_readable(inputs):
            known += login_of(inputs).as_known(name)
    return tuple(known)


def properties_with_login(resource: Mapping[str, Any]) -> list[dict[str, Any]]:
    """Return the inputs and the outputs of an exported step, as far as they hold its login."""
    sides = (resource.get("inputs") or {}, resource.get("outputs") or {})
    return [each for each in sides if each.keys() & {*LOGIN_INPUTS}] if kind_of(resource) else []


def write_login(properties: dict[str, Any], login: Login) -> None:
    """Replace the login in a step's inputs or outputs, whose secrets must be plain text.

    `login` must have the step's transport. The scripts stay as they are, and with them the use of
    sudo.
    """
    if arguments := _arguments(properties):
        upload = {name: arguments.get(name, "") for name in ("upload", "target")}
        program = launcher.interpreter(login, **upload if upload["upload"] else {})
        program[launcher.SCRIPT_INDEX] = launcher_text(properties)
        properties["interpreter"] = program
    else:
        before = reveal(properties["connection"])
        properties["connection"] = as_secret(_connection(before, login))


def write_launcher(resource: Mapping[str, Any]) -> bool:
    """Give an exported step the current launcher or stub, and return whether that changed it.

    An update compares a step's inputs, and a deletion runs its outputs, so both are written. The
    arguments stay as they are. Secrets must be plain text, and remain secrets.
    """
    sides = properties_with_login(resource)
    # Look for `delete` on both sides: `editing.skip_uninstalls` removes it from the outputs, and
    # may restore it later.
    deletes = (str(reveal(each["delete"])) for each in sides if "delete" in each)
    script = launcher_stub.for_step(runs_in_destroy=any(map(runs_in_destroy, deletes)))
    outdated = [each for each in sides if launcher_text(each) not in {"", script}]
    for properties in outdated:
        recorded = properties["interpreter"]
        program = json.loads(recorded["plaintext"]) if is_revealed(recorded) else [*recorded]
        program[launcher.SCRIPT_INDEX] = script
        properties["interpreter"] = as_secret(program) if is_revealed(recorded) else program
    return bool(outdated)


def write_sudo(properties: dict[str, Any], *, sudo: bool) -> None:
    """Add sudo to the scripts in a step's inputs or outputs, or remove it."""
    for name in SCRIPTS:
        text = properties.get(name)
        if isinstance(text, str):
            properties[name] = with_sudo(text, sudo=sudo)
        elif is_revealed(text):
            properties[name] = as_secret(with_sudo(reveal(text), sudo=sudo))


def convert(step: Mapping[str, Any], login: Login, sha256: str = "") -> dict[str, Any]:
    """Return an exported step as the other transport would have recorded it, with its old URN.

    `login` has that transport. For an upload, `sha256` replaces the hash of its file. Inputs and
    outputs are both converted: the plugin compares the inputs, runs a deletion from the outputs,
    and refuses unknown or missing keys.
    """
    is_upload = kind_of(step) is StepKind.UPLOAD
    if is_upload:
        inputs = _upload(step, login, sha256)
        outputs = dict(inputs)
    else:
        inputs, outputs = (_command(step.get(side) or {}, login) for side in ("inputs", "outputs"))
    if login.uses_openssh or not is_upload:
        outputs = {"stdout": "", "stderr": "", **outputs}
    builtin = _REMOTE_COPY if is_upload else REMOTE_COMMAND
    kind = resource_types.LOCAL_COMMAND if login.uses_openssh else builtin
    result = {**step, "type": kind, "inputs": inputs, "outputs": outputs}
    write_launcher(result)
    return _with_options(result, openssh=login.uses_openssh)


def _command(properties: Mapping[str, Any], login: Login) -> dict[str, Any]:
    result = {name: value for name, value in properties.items() if name not in LOGIN_INPUTS}
    write_sudo(result, sudo=login.sudo)
    if login.uses_openssh:
        return {**result, "interpreter": launcher.interpreter(login)}
    return {**result, "connection": as_secret(_connection(_LIMITS, login))}


def _upload(step: Mapping[str, Any], login: Login, sha256: str) -> dict[str, Any]:
    before = step["inputs"]
    path, recorded = uploaded_file(reveal(before))
    sha256 = sha256 or recorded or launcher.NO_FILE
    triggers = {"triggers": before["triggers"]} if "triggers" in before else {}
    if login.uses_openssh:
        return {
            "addPreviousOutputInEnv": False,
            "create": receive(path, sha256, sudo=login.sudo),
            "interpreter": launcher.interpreter(login, upload=sha256, target=path),
            **triggers,
        }
    # Pulumi compares assets by their hashes, so the unknown local path of a file does not matter.
    is_agent = resource_names.owner_of(step["urn"], "agent")
    source = as_file_asset(agent_file.PATH if is_agent else PurePosixPath(path).name, sha256)
    connection = as_secret(_connection(_LIMITS, login))
    return {"connection": connection, "remotePath": path, "source": source, **triggers}


def _with_options(step: dict[str, Any], *, openssh: bool) -> dict[str, Any]:
    """Return a converted step whose options name the inputs of its new type."""
    former, own = LOGIN_INPUTS if openssh else LOGIN_INPUTS[::-1]

    def names(option: str, without: str) -> list[str]:
        return [each for each in step.get(option) or () if each != without]

    needs = {own if k == former else k: v for k, v in (step.get(_BY_INPUT) or {}).items()}
    options = {
        _BY_INPUT: {name: urns for name, urns in needs.items() if name in step["inputs"]},
        "ignoreChanges": [own if each == former else each for each in names("ignoreChanges", "")],
        "additionalSecretOutputs": names("additionalSecretOutputs", former)
        + ([] if openssh else [own]),
        "hideDiff": names("hideDiff", _HIDDEN) + ([_HIDDEN] if openssh else []),
    }
    return {name: value for name, value in (step | options).items() if value or name not in options}


def _arguments(inputs: Mapping[str, Any]) -> Mapping[str, str] | None:
    program = reveal(inputs.get("interpreter"))
    return launcher.arguments(program) if isinstance(program, list) else None


def _is_readable(inputs: Mapping[str, Any]) -> bool:
    return bool(_arguments(inputs)) or "host" in (reveal(inputs.get("connection")) or ())


def _login(connection: Mapping[str, Any], *, sudo: bool) -> Login:
    proxy = connection.get("proxy")
    key = connection.get("privateKey")
    return Login(
        host=connection["host"],
        port=int(connection.get("port") or DEFAULT_PORT),
        user=connection.get("user") or "root",
        sudo=sudo,
        private_key=key,
        private_key_passphrase=connection.get("privateKeyPassword"),
        agent=not key,
        host_key=connection.get("hostKey"),
        bastion=_login(proxy, sudo=False) if proxy else None,
    )


def _connection(before: Mapping[str, Any], login: Login) -> dict[str, Any]:
    """Return the `connection` of a Command, as the provider writes it.

    Raises ReportedError if the login has a private key that must stay out of the state.
    """
    unnamed_keys.require_none([replace(login, obstacle=())])
    values = {
        "host": login.host,
        "port": login.port,
        "user": login.user,
        "hostKey": login.host_key,
        "privateKey": login.private_key and as_secret(login.private_key),
        "privateKeyPassword": login.private_key_passphrase
        and as_secret(login.private_key_passphrase),
        "proxy": _connection(before, login.bastion) if login.bastion else None,
        **{name: before.get(name) for name in _LIMITS},
    }
    return {name: value for name, value in values.items() if value is not None}
