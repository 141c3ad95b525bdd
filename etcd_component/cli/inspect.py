"""The command `inspect`: prints the inventory of running clusters. It needs no stack."""

import getpass
import os
import sys
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

from etcd_component.agent.decide.adoption import NOTHING_RUNS, endpoint, mismatches, obstacles
from etcd_component.agent.decide.found import OURS, REFUSED, UNTRIED, Access, Found, Request
from etcd_component.agent.system.finding import Finding
from etcd_component.agent.system.parallel import for_each
from etcd_component.cli import inspect_text
from etcd_component.cli.stack import AGENT, checked
from etcd_component.inventory import load
from etcd_component.inventory.running.from_running import Description, describe
from etcd_component.inventory.schema import value_types
from etcd_component.inventory.stack_config import KEYS, parse_settings
from etcd_component.inventory.values import rbac
from etcd_component.model import Node
from etcd_component.model.errors import Diagnostics, InvalidInventory, ReportedError
from etcd_component.model.text import decode
from etcd_component.plan.adoption_wanted import wanted
from etcd_component.ssh import LoginError
from etcd_component.status.inspection import Inspection, inspect

_Findings = Iterator[tuple[str, Finding]]
"""Each with its place."""


def run(
    hosts: Sequence[str],
    *,
    ssh_user: str | None,
    ssh_port: int | None,
    ssh_key: str | None,
    root_password_file: Path | None,
    ask_root_password: bool,
) -> int:
    """Print the inventory, and on stderr what stands in the way; then return 1.

    Raises ReportedError.
    """
    if not hosts:
        raise ReportedError("name the machines of all members: `etcd-cluster inspect HOST...`")
    hosts = [*dict.fromkeys(checked("HOST", value_types.SSH_HOST.read, host) for host in hosts)]
    key = None if ssh_key in {None, AGENT} else str(Path(ssh_key or "").expanduser().absolute())
    settings, login = {}, {}
    for flag, value, setting, parameter in (
        ("--ssh-user", ssh_user, "sshUser", "ansible_user"),
        ("--ssh-port", ssh_port, "sshPort", "ansible_port"),
        ("--ssh-key", key, "sshPrivateKeyFile", "ansible_ssh_private_key_file"),
    ):
        if value is not None:
            settings[setting] = login[parameter] = checked(flag, KEYS[setting], str(value))
    nodes = _nodes(hosts, settings)
    password = _root_password(root_password_file, ask=ask_root_password)
    inventory, findings = report(inspect(nodes, Request(password or "")), login)
    print(inventory, end="", flush=True)
    if findings:
        print(f"\nWhat stands in the way of an adoption:\n{findings}", end="", file=sys.stderr)
    else:
        print("\nNothing stands in the way of an adoption.", file=sys.stderr)
    return 1 if findings else 0


def _nodes(hosts: Sequence[str], settings: Mapping[str, Any]) -> list[Node]:
    """The logins follow from the flags, the site file and OpenSSH's configuration."""
    diagnostics = Diagnostics()
    logins = parse_settings(settings.get, os.environ, diagnostics).context.login_settings
    diagnostics.raise_errors()

    def node(host: str) -> Node | str:
        try:
            return Node(host.lower(), logins.login(host))
        except LoginError as error:
            return "".join(
                f"\n  - {host}: {problem}. Fix: {fix}" for problem, fix in error.findings
            )

    found = for_each(node, hosts)
    if errors := "".join(each for each in found if isinstance(each, str)):
        advice = "A file in $ETCD_SITE may hold settings such as those of a stack"
        raise ReportedError(f"no machine was inspected:{errors}\n{advice}")
    return [each for each in found if isinstance(each, Node)]


def _root_password(file: Path | None, *, ask: bool) -> str | None:
    if file and ask:
        raise ReportedError("use either --root-password-file or --ask-root-password")
    if not (file or ask):
        return None
    flag = "--root-password-file" if file else "--ask-root-password"
    try:
        text = decode(file.read_bytes()) if file else getpass.getpass("Password of root: ")
    except (OSError, UnicodeDecodeError, EOFError):
        # The name is not repeated: it may be the password itself.
        raise ReportedError(f"{flag}: the password cannot be read") from None
    if not (text := text.rstrip("\r\n")):
        raise ReportedError(f"{flag}: the password is empty")
    return str(checked(flag, rbac.password, text))


def report(answers: Sequence[Inspection], login: Mapping[str, Any]) -> tuple[str, str]:
    """The inventory and the findings, as text. `login` has parameters for all hosts. Pure."""
    findings = [*_of_machines(answers)]
    clusters: dict[int, dict[int, tuple[str, Found]]] = defaultdict(dict)
    for answer in answers:
        for found in answer.running:
            if found.member:
                # Two names may lead to one machine.
                clusters[found.cluster_id].setdefault(found.member_id, (answer.node.address, found))
    texts: dict[str, str] = {}
    for by_id in sorted(clusters.values(), key=_may_be_renamed):
        members = dict(by_id.values())
        described = describe(members, texts)
        described.vars |= login
        texts[described.name] = inspect_text.group(described, [*members.values()])
        findings += _of_cluster(described, [found for _, found in by_id.values()])
    places: dict[Finding, dict[str, None]] = defaultdict(dict)
    for place, finding in findings:
        places[finding][place] = None
    return "\n".join(texts.values()), "".join(
        f"  - {', '.join(where)}: {finding.problem}. Fix: {finding.fix}.\n"
        for finding, where in places.items()
    )


def _may_be_renamed(members: Mapping[int, tuple[str, Found]]) -> bool:
    return not any(found.installed for _, found in members.values())


def _of_machines(answers: Sequence[Inspection]) -> _Findings:
    for answer in answers:
        host = answer.node.address
        if answer.error:
            fix = "check its address, and the login (--ssh-user, --ssh-port, --ssh-key)"
            yield host, Finding(f"it was not inspected: {answer.error}", fix)
        elif not answer.running:
            yield host, NOTHING_RUNS
        for found in answer.running:
            place = host if len(answer.running) == 1 else f"{host} (process {found.pid})"
            yield from ((place, finding) for finding in obstacles(found))


def _of_cluster(described: Description, members: Sequence[Found]) -> _Findings:
    place, seen = f"cluster {described.name}", {found.member_id for found in members}
    missing = [each for each in members[0].members if each.started and each.id not in seen]
    for member in missing:
        fix = (
            f"add {endpoint(member.peer_url)[0]} to the command; if it is gone for good, run"
            f" `etcdctl member remove {member.id:x}`"
        )
        yield place, Finding(f"the inventory lacks {member.label} at {member.peer_url}", fix)
    if len(described.hosts) < len(members):
        fix = "move all but one to other machines with the tool that manages them now"
        yield place, Finding("several of its members share a machine", fix)
    elif not missing:
        yield from _of_inventory(described, members)
    for found in members:
        # With logins by certificate name, no password can be tried.
        access = Access() if obstacles(found) else found.access
        fix = "give it with --root-password-file or --ask-root-password"
        if access.login == REFUSED:
            source = f"in {access.password_file}" if access.password_file else "that was given"
            yield place, Finding(f"root's password is not the one {source}", fix)
        elif access.enabled and access.login == UNTRIED and found.origin != OURS:
            yield place, Finding("authentication is on, and root's password is unknown", fix)


def _of_inventory(described: Description, members: Sequence[Found]) -> _Findings:
    """What a preview would say about the printed inventory, such as about different releases."""
    if any(map(obstacles, members)):
        return
    inventory = {described.name: {"hosts": described.hosts, "vars": described.vars}}
    try:
        (cluster,) = load({"inventory": inventory}.get, {}, offline=True).clusters
    except InvalidInventory as invalid:
        yield from ((each.location, Finding(each.problem, each.fix)) for each in invalid.errors)
        return
    instances = {instance.node.address: instance for instance in cluster.instances}
    for found in members:
        if instance := instances.get(endpoint(found.peer_urls[0])[0]):
            for finding in mismatches(found, replace(wanted(cluster, instance), users=None)):
                yield instance.node.address, finding
