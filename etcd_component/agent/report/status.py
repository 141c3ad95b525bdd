"""Command `status`: the state of all instances on this machine, without a password."""

from __future__ import annotations

import time
from dataclasses import replace
from functools import partial
from itertools import chain
from typing import TYPE_CHECKING

from etcd_component.advice.remedy import UP, Edit, EditKind, Remedy
from etcd_component.advice.text import Text
from etcd_component.agent.backup import report
from etcd_component.agent.decide.peer_reports import FORMED
from etcd_component.agent.defrag import report as defrag_report
from etcd_component.agent.etcd import election, peers
from etcd_component.agent.etcd.client import EtcdClient
from etcd_component.agent.fence import record
from etcd_component.agent.member.checks import divergence, next_start, split_brain
from etcd_component.agent.member.data import hidden_data
from etcd_component.agent.member.process import readiness
from etcd_component.agent.probes import crash, runner, survey
from etcd_component.agent.probes.target import ProbeTarget
from etcd_component.agent.report import adoption, describe
from etcd_component.agent.runtime import claim_file, disks, node_state, required_disks
from etcd_component.agent.runtime.instance import Instance
from etcd_component.agent.system import mounts, systemd
from etcd_component.etcd_api.errors import ApiError
from etcd_component.etcd_api.quorum import quorum
from etcd_component.shared.diagnosis.causes import diagnose
from etcd_component.shared.io import files
from etcd_component.shared.io.output import refuse, say, use_terms
from etcd_component.shared.io.parallel import for_each
from etcd_component.shared.machine.paths import Paths, clusters
from etcd_component.shared.members import sides
from etcd_component.shared.members.divergence import ONLY_COPY, PROBLEM
from etcd_component.shared.members.lifecycle import JOINED
from etcd_component.shared.members.next_start import describe_obstacles
from etcd_component.shared.observation.member import ObservedMember

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

    from etcd_component.agent.decide.node_state import NodeState
    from etcd_component.agent.runtime.frame import Run
    from etcd_component.agent.system.systemd import UnitState
    from etcd_component.etcd_api.members import Member

    _Put = Callable[[str], None]
    """Takes a line of the report."""

_SECONDS = 20.0
"""The timeout of each section of the output: enough to wait for this member, then its peers."""


def run(run: Run) -> None:
    """Describe all instances on this machine, or that of the specified cluster.

    The exit status is 1 if there is a problem.
    """
    names = [run.options.cluster] if run.options.names_cluster else clusters()
    here = [paths for paths in map(Paths, names) if _is_here(paths)]
    if not here:
        Instance.load(run.paths)
    is_healthy = True
    for number, paths in enumerate(here):
        if number:
            say("")
        use_terms(run.options.terms or claim_file.terms(paths))
        is_healthy = _describe(paths) and is_healthy
    if not is_healthy:
        raise SystemExit(1)


def _is_here(paths: Paths) -> bool:
    return files.has_content(paths.configuration) or claim_file.read(paths) is not None


def _describe(paths: Paths) -> bool:
    """Print the state of an instance. Returns whether it is healthy."""
    claimed = claim_file.read(paths)
    if claimed and not files.has_content(paths.configuration):
        say(f"instance    {claimed.name} of cluster {paths.cluster}, data in {claimed.data}")
        say("files       are missing; `pulumi up` creates them")
        return False
    target = ProbeTarget.find(paths)
    if target is None:
        refuse(f"the instance of cluster {paths.cluster} was removed just now")
    say(f"instance    {target.name} of cluster {paths.cluster}, data in {target.data}")
    state, unit = node_state.read(paths), runner.once(lambda: systemd.show_or_refuse(paths.unit))
    instance = runner.once(lambda: Instance.load(paths))
    return _print_parts(
        {
            "probes": lambda put: _describe_causes(put, target),
            "unit": lambda put: _describe_unit(put, paths, unit()),
            "files": lambda put: _describe_files(put, instance(), state, unit),
            "disk": lambda put: _describe_disks(put, instance(), unit),
            "next start": lambda put: _describe_next_start(put, instance(), state),
            "services": lambda put: _describe_services(put, paths, state),
            "membership": lambda put: _describe_membership(put, instance(), state, unit()),
            "members": lambda put: _describe_members(put, instance(), EtcdClient(paths.pki)),
        }
    )


def _print_parts(parts: Mapping[str, Callable[[_Put], bool]]) -> bool:
    """Run the parts in parallel and print their lines, even if one of them hangs.

    Each part returns whether what it has checked is healthy. Return whether all parts finished and
    returned True.
    """
    lines: dict[str, list[str]] = {name: [] for name in parts}
    running = {name: partial(part, lines[name].append) for name, part in parts.items()}
    results, unknown = runner.gather(running, _SECONDS)
    for each in unknown:
        lines[each.probe].append(f"{each.probe:11} unknown: {each.reason}")
    for line in chain.from_iterable(lines.values()):
        say(line)
    return not unknown and all(results.values())


def _describe_causes(put: _Put, target: ProbeTarget) -> bool:
    readings = survey.take_readings(target)
    causes = diagnose({target.name: readings})
    for cause in causes:
        label = "note" if cause.is_note else "cause"
        put(f"{label:12}" + cause.line + "; " + cause.remedy)
    for each in readings.unknown:
        put(f"probes      {each.probe} is unknown: {each.reason}")
    if readings.ending.kind:
        put(f"last end    {readings.ending}")
    return all(cause.is_note for cause in causes)


def _describe_unit(put: _Put, paths: Paths, unit: UnitState) -> bool:
    put(f"unit        {describe.unit(paths, unit)}")
    return unit.is_active


def _describe_files(
    put: _Put, instance: Instance, state: NodeState, unit: Callable[[], UnitState]
) -> bool:
    put(f"version     {describe.version(instance, EtcdClient(instance.paths.pki))}")
    put(f"files       {describe.file_state(instance.paths, state, unit())}")
    put("certificate " + describe.certificate(instance.paths, time.time()))
    return True


def _describe_disks(put: _Put, instance: Instance, unit: Callable[[], UnitState]) -> bool:
    for disk in disks.observe_all(instance):
        put(f"disk        {disk}")
    missing = required_disks.find_missing(instance.paths, seconds=mounts.BRIEF)
    # Report the missing disk only for a running member. If the member is down, the `crash` line
    # names the disk.
    if missing and unit().is_active:
        put("disk        " + str(missing))
    for hidden in hidden_data.find(instance.data):
        put(
            f"disk        {hidden.mount} hides another {hidden.directory}; see"
            " `etcd-cluster help nodes/data-under-a-mount`"
        )
    return not missing


def _describe_next_start(put: _Put, instance: Instance, state: NodeState) -> bool:
    if obstacles := next_start.find_obstacles_for_status(instance, state):
        put(
            f"next start  {describe_obstacles(obstacles)}; "
            + next_start.advice(instance, obstacles)
        )
    return not obstacles


def _describe_services(put: _Put, paths: Paths, state: NodeState) -> bool:
    for line in report.lines(paths, time.time()):
        put(f"backups     {line}")
    for line in defrag_report.lines(paths, time.time()):
        put(f"defrag      {line}")
    for line in adoption.status_lines(paths, state):
        put(f"adoption    {line}")
    return True


def _describe_membership(put: _Put, instance: Instance, state: NodeState, unit: UnitState) -> bool:
    stage = peers.stage_in_cluster(instance, state, EtcdClient(instance.paths.pki), unit)
    put(f"membership  {describe.stage(instance, stage)}")
    last = crash.observe(instance, unit)
    # Omit a crash that a full disk has caused, because the `cause` lines already report that disk.
    if last and not last.is_disk_full:
        put("crash       " + str(last))
    rejoin = Remedy(
        "raise {rejoin} on its {host} and run {up}",
        rejoin=Edit("etcd_rejoin", EditKind.RAISE),
        up=UP,
    )
    if replaced := record.known_replacement(instance, state):
        put(f"fenced      {replaced}")
        put(
            Text(
                "to do       to let it join the restored cluster, delete {etcd_lost}, {rejoin}",
                rejoin=rejoin,
            )
        )
    elif state.is_stopped_for_restore:
        put("to do       a restore has stopped it and is not finished; run `pulumi up`")
    elif not _describe_sides(put, instance):
        return False
    elif evidence := divergence.find_evidence(instance, unit):
        put(f"data        {PROBLEM} ({evidence})")
        put(Text("to do       {rejoin}; {only_copy}", rejoin=rejoin, only_copy=ONLY_COPY))
    elif fix := describe.next_step(instance, stage, unit, has_crashed=bool(last)):
        put(Text("to do       {fix}", fix=fix))
    return stage == JOINED


def _describe_sides(put: _Put, instance: Instance) -> bool:
    """Report a split brain, and the peers that could not be checked for one.

    Return False if a split brain was found.
    """
    found = split_brain.compare(instance)
    if found.silent:
        put(f"peers       {found.doubt}")
    if found.sides:
        put(f"split brain {sides.describe_split(found.sides)}")
        put(f"to do       {split_brain.CHOOSE}")
    return not found.sides


def _describe_members(put: _Put, instance: Instance, client: EtcdClient) -> bool:
    """Describe the members. Returns whether they have a quorum and a leader."""
    if fault := client.fault():
        put(f"members     unknown: {fault}")
        return False
    try:
        members = sorted(client.members(instance.peer_url), key=lambda member: member.label)
    except ApiError as error:
        put("members     this one does not answer: " + str(error))
        for line in readiness.describe_peers(client, record.peers(instance)):
            put(line)
        return False
    seen = for_each(lambda member: _observe_member(client, member), members)
    put("members   ID               role    state")
    for member, state in zip(members, seen):
        put(format_row(state, is_own=member.is_at(instance.peer_urls)))
    own = instance.find_own_entry(tuple(members))
    is_learner = own is not None and own.is_learner
    asked = election.voter_client_urls(members) if is_learner else {instance.client_url}
    follows = any(for_each(client.has_leader, sorted(asked)))
    put(f"quorum      {describe_quorum(seen, follows=follows)}")
    voters = [state for state in seen if state.is_voter]
    return follows and sum(not voter.error for voter in voters) >= quorum(len(voters))


def _observe_member(client: EtcdClient, member: Member) -> ObservedMember:
    leads = member.started and client.is_leader(member.client_url)
    state = client.probe(member.peer_url)
    # A member that reports a formed cluster on its peer port is running.
    error = "" if state.kind == FORMED else str(state)
    return replace(
        ObservedMember.from_entry(member), address=member.peer_url, error=error, is_leader=leads
    )


def format_row(member: ObservedMember, *, is_own: bool) -> str:
    """Return a line of the member table."""
    name = member.name if member.listed and member.listed.name else "-"
    role = "leader" if member.is_leader else "voter" if member.is_voter else "learner"
    state, own = member.error or "runs", ", this one" if is_own else ""
    return f"  {name:7} {member.id:016x} {role:7} {state}{own} at {member.address}"


def describe_quorum(seen: Sequence[ObservedMember], *, follows: bool) -> str:
    """Describe the health of the quorum. `follows` is whether a voter reports a leader."""
    voters = [state for state in seen if state.is_voter]
    up = sum(not voter.error for voter in voters)
    leaders = [state.name for state in seen if state.is_leader]
    if leaders:
        lead = f"{' and '.join(leaders)} leads"
    else:
        lead = "the leader does not answer here" if follows else "no leader"
    away = ", ".join(state.name for state in seen if state.error)
    needed = quorum(len(voters)) if voters else 1
    text = f"{up} of {len(voters)} voters up (quorum {needed}); {lead}"
    return f"{text}; away: {away}" if away else text
