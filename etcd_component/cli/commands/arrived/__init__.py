"""The command `arrived`, which checks that Patroni has moved from an old etcd to this cluster.

A scope has arrived when its members use the stack's cluster. The command changes nothing.
"""

import re
import time
from collections.abc import Sequence
from pathlib import Path

from etcd_component.advice.text import Text, join, render
from etcd_component.cli import connection_flags, terminal
from etcd_component.cli.commands.arrived.report import Question, report
from etcd_component.cli.project import require_cluster
from etcd_component.cli.stack import Stack
from etcd_component.model import Node
from etcd_component.model.errors import ReportedError
from etcd_component.shared.adoption.contents import Query
from etcd_component.status.collect import desired
from etcd_component.status.collect.desired import DesiredCluster
from etcd_component.status.discovery import patroni_scopes

_PAUSE_SECONDS = 5


def run(  # noqa: PLR0913 - one for each flag
    stack: str,
    *,
    cluster: str | None,
    members: Sequence[str] | None,
    scopes: Sequence[str] | None,
    old: Sequence[str] | None,
    wait: int,
    ssh_user: str | None,
    ssh_key: str | None,
    root_password_file: Path | None,
    ask_root_password: bool,
    ssh_transport: str | None = None,
) -> int:
    """Print the state of each scope; return 0 only if all have arrived. Raises ReportedError."""
    expected = dict(map(_parse_member_count, members or ()))
    if wait < 0:
        raise ReportedError(f"--wait: {wait} is negative; give seconds, such as 120")
    password = connection_flags.root_password(root_password_file, ask=ask_root_password)
    source = Stack(stack, ssh_user=ssh_user, ssh_key=ssh_key)
    new = _select_cluster(source, cluster)
    logins = (source.login(member.login) for member in new.members if member.login)
    nodes = [Node(login.host, login) for login in logins]
    old_nodes = nodes
    if old:
        transport = ssh_transport or next(
            (e.login.transport for e in nodes if e.login.uses_openssh), None
        )
        old_nodes, _ = connection_flags.machines("--old", old, ssh_user, None, ssh_key, transport)
    question = Question(expected, tuple(map(_normalize_prefix, scopes or ())), new.access)
    deadline, shown = time.monotonic() + wait, ""
    while True:
        # Read the old etcd last, so that a Patroni member which returns to the old etcd between the
        # two reads is noticed.
        after = patroni_scopes.read(nodes, Query(new.root_passwords, new.name))
        before = patroni_scopes.read(old_nodes, Query((password,) if password else ()))
        lines, has_arrived = report(before, after, question)
        text = join("\n", (render(line, new.terms) for line in lines))
        if has_arrived or time.monotonic() >= deadline:
            terminal.show(text)
            return 0 if has_arrived else 1
        if text != shown:
            terminal.say(text + " Waiting.\n")
        shown = text
        time.sleep(_PAUSE_SECONDS)


def _select_cluster(stack: Stack, name: str | None) -> DesiredCluster:
    clusters = {each.name: each for each in desired.read(stack.exported["deployment"], stack.name)}
    names = sorted(clusters)
    require_cluster(stack.name, name, names)
    if name is None and len(names) > 1:
        raise ReportedError(
            f"the stack {stack.name} has the clusters {', '.join(names)}; choose the new one, such"
            f" as --cluster {names[0]}"
        )
    cluster = clusters[name or names[0]]
    if cluster.missing or cluster.restoring:
        raise ReportedError(
            Text(
                "an update of cluster {name} is half done; {etcd-cluster:status} says how to finish"
                " it",
                name=cluster.name,
            )
        )
    return cluster


def _parse_member_count(text: str) -> tuple[str, int]:
    match = re.fullmatch(r"(.+)=([0-9]{1,4})", text)
    if not match:
        raise ReportedError(
            f"--members: {text!r} is not PREFIX=NUMBER; write it like /service/main/=3"
        )
    return _normalize_prefix(match[1]), int(match[2])


def _normalize_prefix(text: str) -> str:
    return f"/{text.strip('/')}/"
