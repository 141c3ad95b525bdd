"""The command `relogin`: writes the current logins into the state.

Pulumi removes resources with the login in the state, and `status` and `destroy` use it, too. An
update only replaces the login of what it changes anyway, see `resources.recorded_login`.
"""

from collections.abc import Callable, Collection, Mapping
from functools import cache
from itertools import filterfalse
from typing import Any

from etcd_component.cli.recover import recover
from etcd_component.cli.stack import Stack
from etcd_component.inventory import Configuration
from etcd_component.model import resource_names, resource_types
from etcd_component.model.errors import ReportedError
from etcd_component.observe import logins
from etcd_component.remote_agent.command_line import with_sudo
from etcd_component.shared.io.parallel import for_each
from etcd_component.ssh import Login
from etcd_component.state import backend, deletions, last_update
from etcd_component.state.values import as_secret, is_revealed, login_of, revealed

_SCRIPTS = ("create", "update", "delete")
_CONNECTION_LIMITS = ("dialErrorLimit", "perDialTimeout")


def run(stack: str, **flags: Any) -> None:
    """Write the logins of the inventory, else those of the flags. Raises ReportedError."""
    recover(stack)
    source = Stack(stack, **flags)
    configuration = source.configuration()
    if not (configuration or source.ssh_user or source.ssh_key):
        raise ReportedError(
            f"the stack {stack} has no inventory, so name the new login: --ssh-key FILE,"
            " --ssh-user NAME, or both"
        )
    deployment = source.exported["deployment"]
    if deployment.get("pending_operations"):
        raise ReportedError("the last update was interrupted; run `pulumi up` first")
    current = _with_former_hosts(configuration, source) if configuration else source.login
    commands, unknown = rewrite(deployment, current)
    if commands:
        backend.import_state(stack, source.exported)
    print(f"updated the login of {commands} commands in the state")
    for host in unknown:
        print(
            f"{host} is not in the inventory, and no login of the other hosts works there. If it"
            " has one of its own, add its line again, then repeat this"
        )


def _with_former_hosts(
    configuration: Configuration, source: Stack
) -> Callable[[Login], Login | None]:
    """Like `logins_in`; at a host or port that is no longer declared, it tries the other logins."""
    declared, state = logins_in(configuration), _recorded(source)
    today = [node.login for node in configuration.nodes.values()]

    @cache
    def current(recorded: Login) -> Login | None:
        if login := declared(recorded):
            return login
        is_current = recorded in logins.candidates(recorded, today, state)
        return logins.successor(recorded, today, state) or (recorded if is_current else None)

    return current


def replace_failed(stack: str, failed: Collection[Login]) -> set[Login]:
    """Replace the logins that one of the inventory can stand in for; those that were replaced.

    Raises ReportedError if the state cannot be written.
    """
    source = Stack(stack)
    try:
        configuration = source.configuration()
    except ReportedError:
        return set()  # A destroy needs no valid inventory.
    today = [node.login for node in configuration.nodes.values()] if configuration else []
    state = _recorded(source)
    successors = for_each(lambda login: logins.successor(login, today, state), [*failed])
    found = {old: new for old, new in zip(failed, successors, strict=True) if new}
    if found:
        rewrite(source.exported["deployment"], found.get)
        backend.import_state(stack, source.exported)
    return {*found}


def _recorded(source: Stack) -> set[Login]:
    return deletions.recorded_logins(last_update.parse(source.exported, resource_types.PACKAGE))


def logins_in(configuration: Configuration) -> Callable[[Login], Login | None]:
    """Finds the configuration's login on the machine of a recorded one."""
    by_place = {
        (node.login.host, node.login.port): node.login for node in configuration.nodes.values()
    }
    return lambda recorded: by_place.get((recorded.host, recorded.port))


def rewrite(
    deployment: Mapping[str, Any], current: Callable[[Login], Login | None]
) -> tuple[int, list[str]]:
    """Replace the logins in a deployment, whose secrets must be plain text.

    Returns the number of changed Commands, and the hosts that have no current login.
    """
    commands, unknown = 0, set()
    for resource in filterfalse(resource_types.is_foreign, deployment.get("resources") or []):
        inputs = resource.get("inputs") or {}
        # The Command that installs the agent belongs to the login itself, and removes nothing.
        is_agent = resource_names.owner_of(resource["urn"], "login") and not inputs.get("delete")
        is_idle = is_agent or not any(inputs.get(name) for name in _SCRIPTS)
        # Of a lost machine everything is retained: nothing connects to it any more.
        if resource["type"] != resource_types.COMMAND or is_idle or resource.get("retainOnDelete"):
            continue
        before = login_of(inputs)
        login = current(before)
        if login is None:
            unknown.add(before.host)
        elif login != before and not login.lacks_host_key:  # Only an update pins a new key.
            commands += 1
            for properties in (inputs, resource.get("outputs") or {}):
                _replace_login(properties, login)
    return commands, sorted(unknown)


def _replace_login(properties: dict[str, Any], login: Login) -> None:
    properties["connection"] = as_secret(_connection(revealed(properties["connection"]), login))
    for name in _SCRIPTS:
        text = properties.get(name)
        if isinstance(text, str):
            properties[name] = with_sudo(text, sudo=login.sudo)
        elif is_revealed(text):
            properties[name] = as_secret(with_sudo(revealed(text), sudo=login.sudo))


def _connection(before: Mapping[str, Any], login: Login) -> dict[str, Any]:
    """The `connection` of a Command, as the provider writes it."""
    values = {
        "host": login.host,
        "port": login.port,
        "user": login.user,
        "hostKey": login.host_key,
        "privateKey": login.private_key and as_secret(login.private_key),
        "privateKeyPassword": login.private_key_passphrase
        and as_secret(login.private_key_passphrase),
        "proxy": _connection(before, login.bastion) if login.bastion else None,
        **{name: before.get(name) for name in _CONNECTION_LIMITS},
    }
    return {name: value for name, value in values.items() if value is not None}
