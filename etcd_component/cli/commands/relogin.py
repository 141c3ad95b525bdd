"""The command `relogin`: writes the current logins and the current launcher into the state.

The launcher is the shell script around `ssh` that runs a step (a command on a machine) with the
transport openssh. Pulumi removes resources with the login in the state, and `status` and `destroy`
use that login too. An update replaces the login and the launcher only in the steps that it changes
anyway (see `rerun_triggers`), so the other steps need this command.
"""

from collections.abc import Callable, Collection, Iterable, Mapping
from dataclasses import replace
from functools import cache
from itertools import chain
from pathlib import Path
from typing import Any

from etcd_component.advice.text import join
from etcd_component.cli import terminal
from etcd_component.cli.commands.recover import recover
from etcd_component.cli.stack import Stack
from etcd_component.debug_log.errors import log_ignored
from etcd_component.inventory import Configuration
from etcd_component.model import Node, resource_types
from etcd_component.model.errors import ReportedError
from etcd_component.model.login import Transport, host_and_port
from etcd_component.observe.connections import logins
from etcd_component.observe.connections.changed_host_keys import trusted_keys
from etcd_component.plan.engine import transport_switch
from etcd_component.shared.io.parallel import for_each
from etcd_component.ssh import Login, LoginError
from etcd_component.ssh.credentials import trial
from etcd_component.ssh.credentials.key_format import fingerprint
from etcd_component.ssh.diagnosis.failures import Failure, detect_other_machine
from etcd_component.ssh.trust.host_keys import replace_keys
from etcd_component.state import backend, editing
from etcd_component.state.decoding.stack import from_export

_FLAGS = "--ssh-key FILE, --ssh-user NAME, or both"


def run(stack: str, host_keys: Collection[str] | None = None, **flags: Any) -> None:
    """Write the launcher, and the logins of the inventory or the flags. Raises ReportedError.

    `host_keys` are the fingerprints of changed host keys to trust. If no other flag comes with
    them, the users and private keys in the state stay as they are.
    """
    recover(stack)
    if host_keys:
        _trust_host_keys(Stack(stack, **flags), host_keys)
    source = Stack(stack, **flags)
    transports = {*chain.from_iterable(source.previous.transports.values())}
    if Transport.OPENSSH in transports:
        _write_launcher(source)
    if host_keys and not any(flags.values()):
        return
    if transports == {Transport.OPENSSH}:
        terminal.show(
            "no login was changed: with the transport openssh, each person logs in by their own"
            " ~/.ssh/config, and an update writes the stack's SSH settings into every step"
        )
        return
    configuration = source.configuration()
    if configuration or source.ssh_user or source.ssh_key:
        _write_logins(source, configuration)
    elif Transport.OPENSSH in transports:
        terminal.show("no login of the built-in transport was changed: that needs " + _FLAGS)
    else:
        raise ReportedError(f"the stack {stack} has no inventory, so name the new login: {_FLAGS}")


def _write_launcher(source: Stack) -> None:
    if count := editing.rewrite_launchers(_editable_deployment(source)):
        backend.import_state(source.name, source.exported)
        terminal.show(f"wrote this release's script for `ssh` into {count} steps; none of them ran")
    else:
        terminal.show("all steps have this release's script for `ssh` already")


def _write_logins(source: Stack, configuration: Configuration | None) -> None:
    stack = source.name
    for cluster in configuration.clusters if configuration else ():
        if problem := transport_switch.check_component(source.previous, cluster, stack):
            raise ReportedError(str(problem))
    deployment = _editable_deployment(source)
    today = _node_login_lookup(configuration, source) if configuration else source.login

    def current(recorded: Login) -> Login | None:
        return recorded if recorded.uses_openssh else today(recorded)

    for recorded in _recorded_logins(source):
        _require_own_key(recorded, (current(recorded) or recorded).host_key)
    commands, unknown = editing.rewrite_logins(deployment, current)
    servers = editing.rewrite_servers(deployment, _server_login_lookup(configuration, source))
    if commands or servers:
        backend.import_state(stack, source.exported)
    terminal.show(f"updated the login of {commands} commands in the state")
    if servers:
        terminal.show(f"updated the login on the servers {', '.join(sorted(servers))}")
    for host in unknown:
        terminal.show(
            f"{host} is not in the inventory, and no login of the other hosts works there. If it"
            " has one of its own, add its line again, then repeat this"
        )


def _server_login_lookup(
    configuration: Configuration | None, source: Stack
) -> Callable[[Login], Login]:
    """Return a function that maps the recorded login of a client's machine to the current one.

    The function returns the recorded login if there is no current one.
    """
    if configuration is None:
        return lambda old: old if old.obstacle or old.uses_openssh else source.login(old)
    today = for_each(trial.narrow_keys, _usable_logins(configuration.servers))
    by_place = {(each.host, each.port): each for each in today if not each.has_alternatives}
    return lambda recorded: by_place.get((recorded.host, recorded.port), recorded)


def _usable_logins(servers: Iterable[Node]) -> list[Login]:
    return [each.login for each in servers if not each.login.obstacle]


def _require_own_key(login: Login, key: str | None) -> None:
    """Raise ReportedError if the new host key is known to belong to another machine.

    Trusting that key would run this machine's commands on the other machine.
    """
    if failed := _detect_other_machine(login, key):
        raise ReportedError(failed.problem + ", so no changes were made. Fix: " + failed.remedy)


def _detect_other_machine(login: Login, key: str | None) -> Failure | None:
    return detect_other_machine(login, fingerprint(key)) if key and key != login.host_key else None


def _editable_deployment(source: Stack) -> Mapping[str, Any]:
    backend.require_at_rest(source.name, source.exported)
    deployment: Mapping[str, Any] = source.exported["deployment"]
    return deployment


def _trust_host_keys(source: Stack, fingerprints: Collection[str]) -> None:
    """Write the host keys with these fingerprints into known_hosts and into the state."""
    deployment, configuration = _editable_deployment(source), source.configuration()
    today = [node.login for node in configuration.nodes.values()] if configuration else []
    today += _usable_logins(configuration.servers) if configuration else []
    # The last update may have recorded why it could not log in on a client's machine (`obstacle`).
    # Try the login anyway, because the reason may be this very change of host key.
    servers = [replace(each.login, obstacle=()) for each in source.previous.servers]
    keys = trusted_keys(
        [*today, *map(source.login, (*_recorded_logins(source), *servers))], fingerprints
    )
    if missing := {*fingerprints} - {*map(fingerprint, keys.values())}:
        raise ReportedError(
            f"--host-key: no machine or bastion of the stack {source.name} answers with the key"
            f" {min(missing)}, so no changes were made; check the stack and the fingerprint"
        )
    for login in (*_recorded_logins(source), *today):
        _require_own_key(login, keys.get((login.host, login.port)))
    outdated = {
        (hop.known_as, file): key
        for login in today
        for hop in filter(None, (login, login.bastion))
        if (key := keys.get((hop.host, hop.port))) and key != hop.host_key
        for file in hop.known_in
    }
    for (name, file), key in outdated.items():
        try:
            replace_keys(name, Path(file), key)
        except LoginError as error:
            raise ReportedError(join("; ", error.findings[0])) from None
        terminal.show(f"replaced the host key of {name} in {file}")
    if editing.replace_host_keys(deployment, keys):
        backend.import_state(source.name, source.exported)
    for (host, port), key in keys.items():
        place = host_and_port(host, port)
        terminal.show(f"the stack expects the host key {fingerprint(key)} of {place}")


def _node_login_lookup(
    configuration: Configuration, source: Stack
) -> Callable[[Login], Login | None]:
    """Return a lookup like `declared_login_lookup` that also covers undeclared hosts.

    On such a host or port, the lookup tries the logins of the declared machines.
    """
    declared, state = declared_login_lookup(configuration), _recorded_logins(source)
    today = [node.login for node in configuration.nodes.values()]

    @cache
    def current(recorded: Login) -> Login | None:
        if login := declared(recorded):
            return login
        is_current = recorded in logins.candidates(recorded, today, state)
        return logins.find_successor(recorded, today, state) or (recorded if is_current else None)

    return current


def replace_failed(stack: str, failed: Collection[Login]) -> set[Login]:
    """Replace failed logins in the state by working ones from the inventory.

    Return the logins that were replaced. Raises ReportedError if the state cannot be written.
    """
    source = Stack(stack)
    try:
        configuration = source.configuration()
    except ReportedError:
        log_ignored()
        # The caller, `destroy`, must work with an invalid inventory too, so just replace no login.
        return set()
    today = [node.login for node in configuration.nodes.values()] if configuration else []
    state = _recorded_logins(source)

    def successor(login: Login) -> Login | None:
        alike = [each for each in today if each.transport is login.transport]
        return logins.find_successor(login, alike, state)

    successors = for_each(successor, [*failed])
    found = {
        old: new
        for old, new in zip(failed, successors, strict=True)
        if new and not _detect_other_machine(old, new.host_key)
    }
    if found:
        editing.rewrite_logins(source.exported["deployment"], found.get)
        backend.import_state(stack, source.exported)
    return {*found}


def _recorded_logins(source: Stack) -> frozenset[Login]:
    return from_export(source.exported, resource_types.PACKAGE).logins


def declared_login_lookup(configuration: Configuration) -> Callable[[Login], Login | None]:
    """Return a function that finds the configured login for a recorded login's machine."""
    by_place = {
        (node.login.host, node.login.port): node.login for node in configuration.nodes.values()
    }
    return lambda recorded: by_place.get((recorded.host, recorded.port))
