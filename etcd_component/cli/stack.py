"""The clusters that a command acts on, from the inventory if there is one, else from the state."""

import os
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from functools import cached_property
from pathlib import Path
from typing import Any

from etcd_component.advice.terms import Terms
from etcd_component.advice.text import join
from etcd_component.cli import project
from etcd_component.debug_log.errors import log_ignored
from etcd_component.inventory import Configuration, exposed_secrets, load, stack_file
from etcd_component.inventory.stack_config import (
    KEYS,
    NAMESPACE,
    SITE_FILE,
    FlagPath,
    GetSetting,
    parse_settings,
    parse_value,
    with_configuration,
)
from etcd_component.inventory.values.network import address
from etcd_component.model import Cluster, Instance, resource_types
from etcd_component.model.errors import Diagnostics, InvalidValue, ReportedError
from etcd_component.plan.adoption import adopted_cluster
from etcd_component.ssh import DEFAULT_USER, Login, LoginError, LoginSettings
from etcd_component.ssh.credentials import keys
from etcd_component.ssh.settings.config import AGENT_VARIABLE, HostConfig
from etcd_component.state import backend
from etcd_component.state.clusters import clusters, exports
from etcd_component.state.decoding.stack import from_export
from etcd_component.state.formats import UnknownFormat
from etcd_component.state.records.stack import UNAVAILABLE, StackRecord

AGENT = "agent"
"""The value of `--ssh-key` that selects the keys of the SSH agent."""


class Stack:
    """A stack, and the flags that override its settings. All methods raise ReportedError."""

    def __init__(
        self,
        name: str,
        *,
        nodes: Sequence[str] | None = None,
        inventory: str | None = None,
        ssh_user: str | None = None,
        ssh_key: str | None = None,
        ssh_transport: str | None = None,
        offline: bool = False,
    ) -> None:
        """With `offline`, the inventory's logins are not looked up, and so cannot be used."""
        self._offline = offline
        ssh_user = ssh_user and check_flag("--ssh-user", KEYS["sshUser"], ssh_user)
        self.name, self.ssh_user, self.ssh_key = name, ssh_user, ssh_key
        self._flags: dict[str, Any] = {"sshUser": ssh_user} if ssh_user else {}
        if nodes or inventory:
            self._flags |= {
                "inventory": nodes and build_inventory(nodes),
                "inventoryFile": inventory,
            }
        if ssh_key:
            file = None if ssh_key == AGENT else FlagPath(ssh_key)
            self._flags |= {"sshPrivateKeyFile": file, "sshPrivateKey": None}
        if ssh_transport:
            self._flags["sshTransport"] = ssh_transport

    @cached_property
    def exported(self) -> Mapping[str, Any]:
        """The stack's state, with secrets in plain text."""
        return backend.export_state(self.name)

    @cached_property
    def values(self) -> Mapping[str, str]:
        """The stack's configuration by full key; empty outside its project."""
        return backend.configuration(self.name) if project.is_own(self.name) else {}

    @cached_property
    def _get(self) -> GetSetting:
        values = self.values
        get = stack_file.as_written(
            lambda key: parse_value(key, values.get(f"{NAMESPACE}:{key}")), self.name, Path.cwd()
        )
        return lambda key: self._flags[key] if key in self._flags else get(key)

    @cached_property
    def previous(self) -> StackRecord:
        """The record of the last update; UNAVAILABLE if the state is damaged."""
        try:
            return from_export(self.exported)
        except UnknownFormat:
            raise
        except ReportedError:
            log_ignored()
            # Continue without the state, so that the backups can still be found through the
            # inventory.
            return UNAVAILABLE

    @property
    def terms(self) -> Terms:
        """The wording with which messages name settings.

        Messages name a Python program's arguments if all clusters were declared in Python, and
        otherwise the inventory's keys.
        """
        found = {each.terms for each in self.previous.clusters.values()}
        return Terms.ARGUMENTS if found == {Terms.ARGUMENTS} else Terms.INVENTORY

    @property
    def _reads_settings(self) -> bool:
        """Whether the stack's program reads an inventory and the `etcd:` settings.

        If not, unknown `etcd:` keys are no error, because a program that declares its clusters in
        Python may use such keys for its own purposes.
        """
        texts = (self.values.get(f"{NAMESPACE}:{key}") for key in ("inventory", "inventoryFile"))
        if any(text not in (None, "", "{}") for text in texts):
            return True
        if self.previous.instances:
            return self.terms is Terms.INVENTORY
        return bool(os.environ.get(SITE_FILE)) and not self._flags.get("inventory")

    def configuration(self, *, for_update: bool = False) -> Configuration | None:
        """Return the inventory as the program would load it; None without an inventory.

        An expired CA and an unknown setting are errors only with `for_update`, because they must
        not keep the user from the backups.
        """
        previous = self.previous
        values = self.values if for_update and self._reads_settings else {}
        environ = with_configuration(os.environ, values)
        if not (self._get("inventory") or self._get("inventoryFile")):
            diagnostics = Diagnostics()
            site = parse_settings(self._get, environ, diagnostics)
            diagnostics.raise_errors()
            if not (site.inventory or site.inventory_file):
                return None
        stack = "" if "inventory" in self._flags else self.name
        configuration = load(
            self._get,
            environ,
            previous=previous,
            needs_ca=for_update,
            offline=self._offline,
            stack=stack,
        )
        completed = (
            adopted_cluster.from_record(previous.cluster(each.name), each)
            for each in configuration.clusters
        )
        written = stack_file.settings(stack, Path.cwd()) if stack and for_update else {}
        exposed = exposed_secrets.in_settings(self._get, written, previous)
        return replace(configuration, clusters=tuple(completed), exposed_places=exposed)

    def declared_logins(self) -> tuple[LoginSettings, list[Login], list[Login]]:
        """Return the SSH settings, the nodes' logins, and the logins on the clients' machines.

        The logins have no keys. A login that a node has too is not repeated in the last list.
        """
        declared = load(self._get, os.environ, previous=self.previous, offline=True)
        diagnostics = Diagnostics()
        settings = parse_settings(self._get, os.environ, diagnostics, previous=self.previous)
        diagnostics.raise_errors()
        nodes = [node.login for node in declared.nodes.values()]
        servers = (each.login for each in declared.servers if not each.login.obstacle)
        return settings.context.login_settings, nodes, [e for e in servers if e not in nodes]

    def clusters(self, otherwise: str) -> Sequence[Cluster]:
        """Return the inventory's clusters, or else the state's.

        `otherwise` is the advice in the error if there is no cluster.
        """
        configuration = self.configuration()
        return configuration.clusters if configuration else self.recorded_clusters(otherwise)

    def recorded_clusters(self, otherwise: str) -> Sequence[Cluster]:
        """Return the state's clusters. `otherwise` is the advice in the error if there is none."""

        def with_login(instance: Instance) -> Instance:
            node = replace(instance.node, login=self.login(instance.node.login))
            return replace(instance, node=node)

        found = [
            adopted_cluster.from_record(self.previous.cluster(each.name), each)
            for each in clusters(self._of_clusters, exports(self.exported))
        ]
        if not found:
            raise ReportedError(
                f"the stack {self.name} has no inventory and no cluster; " + otherwise
            )
        return [replace(each, instances=(*map(with_login, each.instances),)) for each in found]

    def login(self, recorded: Login) -> Login:
        """Return a recorded login with the user and key of the flags.

        A bastion that shared the recorded user or key gets the new one too.
        """
        login, bastion = recorded, recorded.bastion
        if self.ssh_user and self.ssh_user != recorded.user:
            login = replace(login, user=self.ssh_user, sudo=self.ssh_user != DEFAULT_USER)
            if bastion and recorded.user and bastion.user == recorded.user:
                bastion = replace(bastion, user=self.ssh_user)
        if self.ssh_key:
            login = self._with_key(login, self.ssh_key)
            key = recorded.private_key, recorded.key_file
            if bastion and (bastion.private_key, bastion.key_file) == key:
                bastion = self._with_key(bastion, self.ssh_key)
        return replace(login, bastion=bastion)

    def _with_key(self, login: Login, file: str) -> Login:
        if login.uses_openssh:
            path = Path(file).expanduser().absolute()
            if file != AGENT and not path.is_file():
                raise ReportedError(f"--ssh-key: {path} is not a file; correct the path")
            return replace(login, key_file="" if file == AGENT else str(path))
        if file == AGENT:
            return replace(login, private_key=None, private_key_passphrase=None, agent=True)
        agent, passphrase = os.environ.get(AGENT_VARIABLE), self._get("sshPrivateKeyPassphrase")
        host = HostConfig(login.host, login.host, login.port, login.user)
        try:
            # `named_keys` lists the SSH agent last if the key has a certificate and the agent holds
            # the key. Take the last entry, because the built-in SSH client can use a certificate
            # only through the agent.
            *_, key = keys.named_keys(Path(file).expanduser(), host, agent, passphrase)
        except LoginError as error:
            raise ReportedError("--ssh-key: " + join("; ", error.findings[0])) from None
        return replace(
            login, private_key=key.text, private_key_passphrase=key.passphrase, agent=not key.text
        )

    def owner(self, cluster: str) -> str:
        """Return the stack's ID on a cluster's nodes; empty before the first update."""
        return self._of_clusters.cluster(cluster).owner

    @cached_property
    def _of_clusters(self) -> StackRecord:
        """The record without the program's other resources. Raises ReportedError."""
        return from_export(self.exported, resource_types.CLUSTER)


def check_flag(flag: str, read: Callable[[Any], Any], value: str) -> Any:
    """Parse a flag's value with one of the inventory's readers. Raises ReportedError."""
    try:
        return read(value)
    except InvalidValue as invalid:
        raise ReportedError(str(invalid.at(flag))) from None


def build_inventory(nodes: Sequence[str], **variables: object) -> dict[str, Any]:
    """Return an inventory with the cluster `etcd` on the machines of `--node`.

    Raises ReportedError.
    """
    addresses = (check_flag("--node", address, node) for node in nodes)
    hosts = {host: {"etcd_seq": seq} for seq, host in enumerate(addresses, 1)}
    if len(hosts) < len(nodes):
        raise ReportedError("--node: an address is repeated; name each machine once")
    return {"etcd": {"hosts": hosts, "vars": {"etcd_cluster": "etcd", **variables}}}
