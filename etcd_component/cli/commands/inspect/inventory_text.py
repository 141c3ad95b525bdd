"""The inventory that `etcd-cluster inspect` prints. Parameters that need a secret are comments."""

import json
import textwrap
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

import yaml

from etcd_component.cli.commands.inspect.migration_steps import gaps
from etcd_component.cli.commands.inspect.new_cluster_proposal import Proposal
from etcd_component.inventory.running import running_release
from etcd_component.inventory.running.from_running import Description
from etcd_component.shared.adoption.found import OURS, Found
from etcd_component.shared.io.printable import printable

_ORIGINS = {"pigsty": ", installed by Pigsty", "ours": ", installed by a stack of this project"}
NEEDS_OPENSSH = (
    "# These machines are reached with your own ssh. Before the stack's first update, run:\n"
    "#   pulumi config set etcd:sshTransport openssh\n"
)
"""A YAML comment that asks the user to set the transport, which an inventory cannot do."""


class _Dumper(yaml.SafeDumper):
    def represent_str(self, data: str) -> yaml.ScalarNode:
        """Quote a string that begins with a digit: Pulumi would read 12e45 as a number."""
        style = "|" if "\n" in data else '"' if data[:1].isdigit() else None
        return self.represent_scalar("tag:yaml.org,2002:str", data, style)


_Dumper.add_representer(str, _Dumper.represent_str)


def group(cluster: Description, members: Sequence[Found]) -> str:
    """Return the YAML group that adopts a cluster."""
    first = members[0]
    title = f"Cluster {first.cluster_hex}: etcd {first.version}{_ORIGINS.get(first.origin, '')}."
    hosts = _dump({cluster.name: {"hosts": cluster.hosts}}, flow=None)
    vars_ = _dump(cluster.vars) + "".join(_as_comment(note) for note in _notes(cluster, members))
    return f"{_as_comment(title)}{hosts}  vars:\n{textwrap.indent(vars_, ' ' * 4)}"


def new_group(proposal: Proposal, login: Mapping[str, Any]) -> str:
    """Return the YAML group of a new cluster beside an old one."""
    title = (
        "A new, empty cluster. Move clients to it only by the steps of"
        " `etcd-cluster help move-patroni`."
    )
    logins = (
        "If a client cannot use a password, as Kubernetes cannot, add etcd_cert_logins: true before"
        "\nthe first update: see `etcd-cluster help certificate-logins/on-a-new-cluster`."
    )
    notes = "".join(map(_as_comment, (title, logins, *gaps(proposal))))
    hosts = _dump({proposal.name: {"hosts": proposal.hosts}}, flow=None)
    vars_ = _dump({**proposal.vars, **login})
    return f"{notes}{hosts}  vars:\n{textwrap.indent(vars_, ' ' * 4)}"


def _notes(cluster: Description, members: Sequence[Found]) -> Iterator[str]:
    accesses = [found.access for found in members]
    is_ours = members[0].origin == OURS
    if upgrade := running_release.upgrade_note(members):
        yield upgrade
    if is_ours:
        yield (
            "Adopt it only if that stack's state is lost, or to move it: see"
            " `etcd-cluster help lost-state`."
        )
        if any(found.is_full for found in members):
            yield "NOSPACE is raised. With this quota, the adoption brings writes back."
    else:
        yield (
            "If you have the CA's key, set it as the secret etcd_ca_key. Without it, members keep"
            "\ntheir certificates, and none can join until the CA is rotated."
        )
    if any(access.enabled is False for access in accesses):
        yield "Authentication is off, and stays off until you set etcd_auth: true."
    elif file := next((each.password_file for each in accesses if each.is_listed), ""):
        yield f"Root's password stays that of {file}."
    else:
        otherwise = "; without it, root gets a new one" if is_ours else ""
        yield f"Set root's password as the secret etcd_root_password{otherwise}."
    if not any(access.is_listed for access in accesses):
        yield "Users and roles stay as they are. They were not read, which needs root's password."
    if cluster.users:
        yield (
            "These users stay as they are. To manage one, declare it with its present password,"
            f"\nas a secret.\n{_dump({'etcd_users': cluster.users}, flow=None)}"
        )
    if cluster.cert_clients:
        names = ", ".join(map(json.dumps, cluster.cert_clients))
        yield (
            f"These clients go on logging in by certificate: {names}. To manage one, declare it"
            "\nin etcd_clients as before, and delete its role from etcd_roles."
        )
    if cluster.other_roles:
        names = ", ".join(map(json.dumps, cluster.other_roles))
        yield f"These roles stay as they are, since an inventory cannot express them: {names}."
    yield from _backup_notes(cluster)


def _backup_notes(cluster: Description) -> Iterator[str]:
    if "etcd_backup" not in cluster.vars:
        yield "This takes no backups. Once the cluster is adopted, add etcd_backup: true."
    if cluster.targets:
        yield (
            "Backups also go to these targets. Add them to etcd_backup, each with its secret, or"
            f"\nthey get no more backups.\n{_dump({'targets': cluster.targets})}"
        )


def _dump(value: Any, *, flow: bool | None = False) -> str:
    text: str = yaml.dump(
        value, Dumper=_Dumper, sort_keys=False, width=10_000, default_flow_style=flow
    )
    return text


def _as_comment(text: str) -> str:
    return "".join(f"# {printable(line)}\n" for line in text.splitlines())
