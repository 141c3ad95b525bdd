"""The command `switch-transport`: converts the state to another SSH client.

It rewrites the Pulumi resources that run commands on machines (the steps), and runs none of them.
So if the login is not root, the former copy of the agent stays in `.etcd-node` in the former home:
that user's, or root's after a switch back. After a switch to OpenSSH, the only private SSH keys in
the state are the `privateKeyOpenssh` forms of keys that Pulumi has generated for the cluster.
"""

from collections.abc import Mapping
from pathlib import Path
from typing import Any

from etcd_component.advice.text import Text, join, render
from etcd_component.cli import terminal
from etcd_component.cli.commands import migrate
from etcd_component.cli.commands.recover import recover
from etcd_component.cli.commands.switch_transport.new_logins import NewLogins
from etcd_component.cli.stack import AGENT, Stack
from etcd_component.inventory import Configuration
from etcd_component.model import Login, resource_names
from etcd_component.model.errors import ReportedError
from etcd_component.model.login import Transport
from etcd_component.observe.connections import switched_logins
from etcd_component.shared.io.parallel import for_each
from etcd_component.ssh.sudo import sudoers
from etcd_component.ssh.workstation import paths
from etcd_component.state import backend, integrity
from etcd_component.state.switching import RecordedMachine, StateConversion
from etcd_component.text.words import join_words

_UNCHANGED = "No changes were made"


def run(stack: str, to: str | None, cluster: str | None, **flags: Any) -> None:
    """Save the state and replace it, in one import. Raises ReportedError."""
    encrypted = _export_idle_state(stack)
    source = Stack(stack, **flags)
    configuration = source.configuration()
    wanted, components = _choose_transport(configuration, to), _components(source, cluster)
    deployment = source.exported["deployment"]
    switch = StateConversion(deployment, components, wanted)
    if not (machines := switch.machines):
        terminal.show(f"all steps use the transport {wanted} already; nothing to convert")
        return
    found = for_each(_new_logins(source, configuration, wanted).for_machine, machines)
    logins = dict(zip(machines, found, strict=True))
    _require_working(source, logins)
    deployment = {**deployment, "resources": switch.convert(logins)}
    integrity.require(deployment, stack)
    if _export_idle_state(stack) != encrypted:
        raise ReportedError(f"the state has changed meanwhile. {_UNCHANGED}; repeat this")
    file = migrate.save(stack, encrypted, "switch")
    terminal.show(f"saved the former state, with its secrets encrypted, in {file}")
    backend.import_state(stack, {**source.exported, "deployment": deployment})
    terminal.show(f"converted {switch.step_count} steps to {wanted}; none of them ran")
    if wanted is Transport.OPENSSH:
        terminal.show(
            "That copy and the history of the backend still hold any private key that the former"
            " logins had. Replace such a key on the machines. Do not commit the copy, and delete it"
            " after the next update"
        )


def _export_idle_state(stack: str) -> Mapping[str, Any]:
    """Return the encrypted state. Raises ReportedError if a run is active or was interrupted."""
    recover(stack)
    state = backend.export_state(stack, secrets=False)
    backend.require_at_rest(stack, state)
    return state


def _choose_transport(configuration: Configuration | None, to: str | None) -> Transport:
    if configuration is None:
        if to is None:
            raise ReportedError(
                "the stack has no inventory, so name the transport: --to openssh or --to builtin"
            )
        return Transport(to)
    declared = next(iter(configuration.nodes.values())).login.transport
    if to not in {None, declared}:
        raise ReportedError(
            Text(
                "--to {to}: the stack's settings say {declared}, so the next update would be"
                " refused. Fix: set {etcd:sshTransport} to {to} first",
                to=to,
                declared=declared.value,
            )
        )
    return declared


def _components(source: Stack, cluster: str | None) -> list[str]:
    """Return the names of the clusters to convert; an empty name stands for the monitor."""
    recorded = [*source.previous.clusters]
    if cluster is None:
        return [*recorded, ""]
    names = {resource_names.MONITOR_AS_CLUSTER: ""} if "" in source.previous.transports else {}
    names |= {name: name for name in recorded}
    if cluster not in names:
        known = join_words(sorted(names)) if names else "none"
        raise ReportedError(f"--cluster: the state has no {cluster}; it has {known}")
    return [names[cluster]]


def _new_logins(source: Stack, configuration: Configuration | None, wanted: Transport) -> NewLogins:
    user, key = source.ssh_user or "", "" if source.ssh_key == AGENT else source.ssh_key or ""
    if wanted is Transport.BUILTIN:
        settings = source.declared_logins()[0] if configuration else None
        return NewLogins(wanted, configuration, settings, user, key)
    if configuration and (user or key):
        raise ReportedError(
            "with openssh, the state has only the logins of the stack's settings. Fix: omit"
            " --ssh-user and --ssh-key, and put your own user and key into ~/.ssh/config"
        )
    key = key and paths.to_stack_setting(Path(key).expanduser().absolute())
    return NewLogins(wanted, configuration, None, user, key)


def _require_working(source: Stack, logins: Mapping[RecordedMachine, Login]) -> None:
    """Refuse a new login that fails where the recorded one works; warn of other failures."""
    tried = [each for each in logins if each.is_in_use]
    results = for_each(
        lambda each: switched_logins.compare(each.login, logins[each], is_server=each.is_server),
        tried,
    )
    if reason := sudoers.first_password_failure(
        each.problem for each in results if each.has_worked
    ):
        raise ReportedError(reason + f". {_UNCHANGED}")
    failed = {
        f"  {machine.name or 'server'} on {machine.address}: " + result.problem: result.has_worked
        for machine, result in zip(tried, results, strict=True)
        if result.problem
    }
    if refused := [line for line, has_worked in failed.items() if has_worked]:
        heading = f"the new login fails where the one in the state works. {_UNCHANGED}:"
        raise ReportedError(join("\n", [heading, *refused, "Correct that, and repeat this"]))
    if failed:
        heading = "warning: neither login works on these machines, so the new one is untested:"
        terminal.say(heading, *(render(line, source.terms) for line in failed))
