"""The edits of an exported state with which `etcd-cluster` corrects the stack's records."""

from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, field, replace
from itertools import filterfalse
from typing import Any

from etcd_component.model import Login, Node, resource_names, resource_types, stored_servers
from etcd_component.state import backend, formats, steps
from etcd_component.state.steps import SCRIPTS
from etcd_component.state.values import as_secret, is_revealed, reveal

_Resource = Mapping[str, Any]


@dataclass(frozen=True, slots=True)
class Uninstall:
    """A Command whose delete script a destroy runs on a machine."""

    owner: str
    """The name of the Command's instance, or of the monitor."""
    urn: str
    login: Login = field(repr=False)


def list_uninstalls(deployment: Mapping[str, Any]) -> list[Uninstall]:
    """Return the uninstalls of a deployment, whose secrets must be plain text."""
    commands = filter(_is_uninstall, deployment.get("resources") or ())
    known = steps.known_machines(deployment.get("resources") or ())
    return [
        Uninstall(
            _owner(each),
            each["urn"],
            steps.login_for_deletion(each["inputs"], steps.login_of(each["inputs"], known)),
        )
        for each in commands
    ]


def rewrite_logins(
    deployment: Mapping[str, Any], current: Callable[[Login], Login | None]
) -> tuple[int, list[str]]:
    """Replace the logins in a deployment, whose secrets must be plain text.

    `current` returns the login that replaces a recorded login, or None if it has none. A recorded
    login is kept if its replacement uses another transport. Return the number of changed Commands,
    and the hosts that have no replacement.
    """
    commands, unknown = 0, set()
    resources = [*filterfalse(resource_types.is_foreign, deployment.get("resources") or [])]
    for resource in filter(_connects_again, resources):
        inputs = resource["inputs"]
        before = steps.login_of(inputs)
        login = current(before)
        if login is None:
            unknown.add(before.host)
        elif login.transport is not before.transport:
            continue
        elif login != before and not login.lacks_host_key:  # Only an update pins a new key.
            commands += 1
            for properties in (inputs, resource.get("outputs") or {}):
                steps.write_login(properties, login)
                steps.write_sudo(properties, sudo=login.sudo)
    return commands + _remove_unused_keys(resources), sorted(unknown)


def _connects_again(resource: _Resource) -> bool:
    inputs = resource.get("inputs") or {}
    # The step `login` prepares the agent's upload for the recorded SSH user only, and has no delete
    # script that would need a new login.
    is_agent = resource_names.owner_of(resource["urn"], "login") and not inputs.get("delete")
    is_idle = is_agent or not any(inputs.get(name) for name in SCRIPTS)
    # All steps of a lost machine are retained, and nothing connects to that machine again.
    return _is_command(resource) and not (is_idle or resource.get("retainOnDelete"))


def _remove_unused_keys(resources: Sequence[_Resource]) -> int:
    """Remove each private key that no connecting step has from the other steps, and count those.

    Such a step keeps its user. It gets the key of its machine's other steps, or else the agent.
    """
    logins = [steps.login_of(each["inputs"]) for each in filter(_connects_again, resources)]
    hops = [hop for login in logins for hop in (login, login.bastion) if hop]
    in_use = {None, *(hop.private_key for hop in hops)}
    by_place = {(hop.host, hop.port): hop for hop in hops}

    def cleaned(hop: Login) -> Login:
        if hop.private_key not in in_use:
            by_agent = Login(hop.host, hop.port, hop.user, agent=True)
            hop = hop.with_key_of(by_place.get((hop.host, hop.port), by_agent))
        return replace(hop, bastion=cleaned(hop.bastion)) if hop.bastion else hop

    changed = set()
    for resource in resources if logins else ():
        for properties in steps.properties_with_login(resource):
            before = steps.login_of(properties)
            if (login := cleaned(before)) != before:
                steps.write_login(properties, login)
                changed.add(resource["urn"])
    return len(changed)


def rewrite_launchers(deployment: Mapping[str, Any]) -> int:
    """Give every step the current launcher or stub, and return how many steps changed.

    The launcher is the shell script around `ssh` that runs a step with OpenSSH, and a stub is a
    short script that runs it from a file. The secrets of the deployment must be plain text.
    """
    resources = deployment.get("resources") or ()
    for resource in resources:
        if resource["type"] == resource_types.TRANSPORT:
            resource["outputs"] = {"format": formats.WITH_OPENSSH}
    return sum(map(steps.write_launcher, resources))


def replace_host_keys(deployment: Mapping[str, Any], keys: Mapping[tuple[str, int], str]) -> bool:
    """Pin other host keys, by host and port, in all steps; return whether any has changed.

    The secrets of the deployment must be plain text.
    """

    def pinned(hop: Login) -> Login:
        key = hop.host_key and keys.get((hop.host, hop.port), hop.host_key)
        principal = hop.principal if key == hop.host_key else ""
        bastion = pinned(hop.bastion) if hop.bastion else None
        return replace(hop, host_key=key, principal=principal, bastion=bastion)

    has_changed = bool(rewrite_servers(deployment, pinned))
    for resource in filterfalse(resource_types.is_foreign, deployment.get("resources") or []):
        for properties in steps.properties_with_login(resource):
            before = steps.login_of(properties)
            if (login := pinned(before)) != before:
                steps.write_login(properties, login)
                has_changed = True
    return has_changed


def forget_former_files(deployment: Mapping[str, Any], cluster: str, client: str) -> bool:
    """Delete the record of a client's former files; return whether there was one."""
    for resource in deployment.get("resources") or ():
        name = resource_names.of_urn(resource["urn"])
        if (resource["type"], name) != (resource_types.PKI, cluster):
            continue
        outputs = resource.get("outputs") or {}
        if outputs.get(formats.FORMER_FILES, {}).pop(client, None):
            return True
    return False


def rewrite_servers(deployment: Mapping[str, Any], current: Callable[[Login], Login]) -> set[str]:
    """Replace the recorded logins of the servers that run etcd's clients.

    Return the addresses of the servers whose login changed. The secrets of the deployment must be
    plain text.
    """
    changed = set()

    def rewritten(server: Node) -> Node:
        if (login := current(server.login)) == server.login:
            return server
        changed.add(server.address)
        return replace(server, login=replace(login, other_host_keys=()))

    for resource in deployment.get("resources") or []:
        outputs = resource.get("outputs") or {}
        if resource["type"] == resource_types.SERVERS and is_revealed(
            outputs.get(stored_servers.OUTPUT)
        ):
            before = stored_servers.decode(reveal(outputs[stored_servers.OUTPUT]))
            after = {name: each.with_each_server(rewritten) for name, each in before.items()}
            outputs[stored_servers.OUTPUT] = as_secret(stored_servers.encode(after))
    return changed


def skip_uninstalls(stack: str, urns: Collection[str]) -> None:
    """Change the state so that the deletion of exactly these Commands runs nothing.

    Pulumi runs the `delete` script in a Command's outputs, so remove it there. The inputs keep the
    script, so that the next call can restore it after an interruption. Raises ReportedError.
    """
    state, changed = backend.export_state(stack, secrets=False), False
    for command in filter(_is_uninstall, state["deployment"].get("resources") or ()):
        outputs = command.get("outputs")
        if outputs and ("delete" in outputs) == (command["urn"] in urns):
            changed = True
            if outputs.pop("delete", None) is None:
                outputs["delete"] = command["inputs"]["delete"]
    if changed:
        backend.import_state(stack, state)


def _is_command(resource: _Resource) -> bool:
    return steps.kind_of(resource) is steps.StepKind.COMMAND


def _is_uninstall(resource: _Resource) -> bool:
    # Exclude a Command that is deleted with another resource or is retained, as on a lost machine,
    # because Pulumi does not run its delete script.
    return (
        _is_command(resource)
        and not resource_types.is_foreign(resource)
        and "delete" in (resource.get("inputs") or {})
        and not (resource.get("deletedWith") or resource.get("retainOnDelete"))
    )


def _owner(command: _Resource) -> str:
    name = resource_names.of_urn(command["urn"])
    return resource_names.owner_of(name, "node") or resource_names.owner_of(name, "guard") or name
