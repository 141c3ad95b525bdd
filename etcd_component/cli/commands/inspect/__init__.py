"""The command `inspect`: prints the inventory of running clusters. It needs no stack."""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

from etcd_component.advice.remedy import Action, by_hand
from etcd_component.advice.text import Text, join
from etcd_component.cli import connection_flags, terminal
from etcd_component.cli.commands.inspect import inventory_text, migration_steps
from etcd_component.cli.commands.inspect.new_cluster_proposal import (
    Proposal,
    is_beyond_adoption,
    propose,
    uses_v2,
)
from etcd_component.inventory import load
from etcd_component.inventory.running.from_running import Description, describe
from etcd_component.model.errors import InvalidInventory, ReportedError
from etcd_component.plan.adoption.wanted_member import from_instance
from etcd_component.preview import dependent_units
from etcd_component.shared.adoption.adoption import NOTHING_RUNS, endpoint, mismatches, obstacles
from etcd_component.shared.adoption.adoption_ways import MOVE
from etcd_component.shared.adoption.contents import Query
from etcd_component.shared.adoption.found import (
    OURS,
    REFUSED,
    UNTRIED,
    Access,
    Found,
    InspectionRequest,
)
from etcd_component.shared.machine.finding import MachineFinding
from etcd_component.shared.machine.paths import FINAL_SNAPSHOTS
from etcd_component.ssh.sudo import sudoers
from etcd_component.status.discovery import patroni_scopes, uninstalled
from etcd_component.status.discovery.inspection import Inspection, inspect

_Findings = Iterator[tuple[str, MachineFinding]]
"""Findings, each with the machine or cluster that it concerns."""
_API_V2 = MachineFinding("Patroni uses the API v2, which an adopted member does not serve", MOVE)
_DESTROYED = MachineFinding(
    f"{NOTHING_RUNS.problem}: a destroy has erased its member",
    by_hand(
        Action.OTHER,
        f"to get the data back, restore its final snapshot in {FINAL_SNAPSHOTS}"
        " (see `etcd-cluster help destroy/the-final-snapshot`)",
    ),
)


def run(
    hosts: Sequence[str],
    *,
    ssh_user: str | None,
    ssh_port: int | None,
    ssh_key: str | None,
    root_password_file: Path | None,
    ask_root_password: bool,
    new_cluster: bool = False,
    ssh_transport: str | None = None,
) -> int:
    """Print the inventory, and on stderr the obstacles to an adoption.

    Return 1 if there is an obstacle or a new cluster is proposed. Raises ReportedError.
    """
    if not hosts:
        raise ReportedError(
            Text("name the machines of all members: {etcd-cluster:inspect HOST...}")
        )
    nodes, login = connection_flags.machines(
        "HOST", hosts, ssh_user, ssh_port, ssh_key, ssh_transport
    )
    password = connection_flags.root_password(root_password_file, ask=ask_root_password)
    answers = inspect(nodes, InspectionRequest(password or ""))
    if reason := sudoers.first_password_failure(answer.error for answer in answers):
        raise ReportedError(reason)
    running = [found for answer in answers for found in answer.running]
    proposals = []
    if new_cluster or any(is_beyond_adoption(each) or each.is_on("enable-v2") for each in running):
        proposals = _proposals(answers, password, always=new_cluster)
    inventory, findings = report(answers, login, proposals)
    if inventory and any(node.login.uses_openssh for node in nodes):
        inventory = inventory_text.NEEDS_OPENSSH + inventory
    terminal.verbatim(inventory, end="")
    if findings:
        terminal.say("\nWhat stands in the way of an adoption:\n" + findings, end="")
    else:
        terminal.say("\nNothing stands in the way of an adoption.")
    members = ((answer.node.address, found) for answer in answers for found in answer.running)
    for warning in dependent_units.warnings(members):
        terminal.say(f"warning: {warning}.")
    if proposals:
        ours = sorted({found.installed.cluster for found in running if found.installed})
        steps = migration_steps.steps(proposals, ours, has_login=bool(password))
        terminal.say("\n" + steps, end="")
    elif new_cluster:
        terminal.say("No new cluster is proposed: no etcd of another tool was found.")
    return 1 if findings or proposals else 0


def _proposals(
    answers: Sequence[Inspection], password: str | None, *, always: bool
) -> list[Proposal]:
    reached = [answer.node for answer in answers if not answer.error]
    machines = patroni_scopes.read(reached, Query((password,) if password else ()))
    if failed := "; ".join(f"{each.node.address}: {each.error}" for each in machines if each.error):
        raise ReportedError(f"the keys and free ports were not read ({failed}); try again")
    return propose(answers, machines, always=always)


def report(
    answers: Sequence[Inspection], login: Mapping[str, Any], proposals: Sequence[Proposal] = ()
) -> tuple[str, str]:
    """Return the inventory and the obstacles to an adoption, as two texts. Performs no I/O.

    `login` has the SSH parameters for all hosts. `proposals` are new clusters that replace old
    ones. For such an old cluster, the inventory declares the new cluster instead of an adoption.
    """
    broken = [*uninstalled.find(answers)]
    answers = [*_without_uninstalled(answers, broken)]
    findings = [(f"cluster {each.cluster}", each.finding) for each in broken]
    findings += _machine_findings(answers)
    replaced = [member.found for proposal in proposals for member in proposal.old]
    for proposal in (each for each in proposals if uses_v2(each.scopes)):
        findings += [(member.machine.node.address, _API_V2) for member in proposal.old]
    clusters: dict[int, dict[int, tuple[str, Found]]] = defaultdict(dict)
    for answer in answers:
        for found in answer.running:
            if found.member and found not in replaced:
                # Key by member ID, because two host names may lead to the same machine.
                clusters[found.cluster_id].setdefault(found.member_id, (answer.node.address, found))
    texts = {each.name: inventory_text.new_group(each, login) for each in proposals}
    for by_id in sorted(clusters.values(), key=_may_be_renamed):
        members = dict(by_id.values())
        described = describe(members, texts)
        described.vars |= login
        texts[described.name] = inventory_text.group(described, [*members.values()])
        findings += _cluster_findings(described, [found for _, found in by_id.values()])
    places: dict[MachineFinding, dict[str, None]] = defaultdict(dict)
    for place, finding in findings:
        places[finding][place] = None
    lines = (
        f"  - {', '.join(where)}: " + finding.problem + ". Fix: " + finding.fix + ".\n"
        for finding, where in places.items()
    )
    return "\n".join(texts.values()), join("", lines)


def _without_uninstalled(
    answers: Sequence[Inspection], broken: Sequence[uninstalled.Uninstalled]
) -> Iterator[Inspection]:
    """Yield the inspections without the partly uninstalled clusters.

    Each of those clusters is reported in a single finding instead.
    """
    explained = [found for each in broken for found in each.running]
    for answer in answers:
        running = tuple(found for found in answer.running if found not in explained)
        if running or not (answer.running or any(answer in each.machines for each in broken)):
            yield replace(answer, running=running)


def _may_be_renamed(members: Mapping[int, tuple[str, Found]]) -> bool:
    return not any(found.installed for _, found in members.values())


def _machine_findings(answers: Sequence[Inspection]) -> _Findings:
    for answer in answers:
        host = answer.node.address
        if answer.error:
            fix = by_hand(
                Action.LOOK, "check its address, and the login (--ssh-user, --ssh-port, --ssh-key)"
            )
            yield (
                host,
                MachineFinding(Text("it was not inspected: {error}", error=answer.error), fix),
            )
        elif answer.final_snapshots and not (answer.running or answer.clusters):
            yield host, _DESTROYED
        elif not answer.running:
            yield host, NOTHING_RUNS
        for found in answer.running:
            place = host if len(answer.running) == 1 else f"{host} (process {found.pid})"
            yield from ((place, finding) for finding in obstacles(found))


def _cluster_findings(described: Description, members: Sequence[Found]) -> _Findings:
    place, seen = f"cluster {described.name}", {found.member_id for found in members}
    missing = [each for each in members[0].members if each.started and each.id not in seen]
    for member in missing:
        fix = by_hand(
            Action.OTHER,
            f"add {endpoint(member.peer_url)[0]} to the command; if it is gone for good, run"
            f" `etcdctl member remove {member.id:x}`",
        )
        yield place, MachineFinding(f"the inventory lacks {member.label} at {member.peer_url}", fix)
    if len(described.hosts) < len(members):
        yield place, MachineFinding("several of its members share a machine", MOVE)
    elif not missing:
        yield from _inventory_findings(described, members)
    for found in members:
        # Report no password problem for a member that has other obstacles. If its clients log in by
        # certificate name, for example, no password can be tried.
        access = Access() if obstacles(found) else found.access
        fix = by_hand(Action.OTHER, "give it with --root-password-file or --ask-root-password")
        if access.login == REFUSED:
            source = f"in {access.password_file}" if access.password_file else "that was given"
            yield place, MachineFinding(f"root's password is not the one {source}", fix)
        elif access.enabled and access.login == UNTRIED and found.origin != OURS:
            yield place, MachineFinding("authentication is on, and root's password is unknown", fix)


def _inventory_findings(described: Description, members: Sequence[Found]) -> _Findings:
    """Yield what a preview would refuse in the printed inventory, such as mixed releases."""
    if any(map(obstacles, members)):
        return
    inventory = {described.name: {"hosts": described.hosts, "vars": described.vars}}
    try:
        (cluster,) = load({"inventory": inventory}.get, {}, offline=True).clusters
    except InvalidInventory as invalid:
        yield from (
            (each.location, MachineFinding(each.problem, by_hand(Action.OTHER, each.fix)))
            for each in invalid.errors
        )
        return
    instances = {instance.node.address: instance for instance in cluster.instances}
    for found in members:
        if instance := instances.get(endpoint(found.peer_urls[0])[0]):
            for finding in mismatches(found, replace(from_instance(cluster, instance), users=None)):
                yield instance.node.address, finding
