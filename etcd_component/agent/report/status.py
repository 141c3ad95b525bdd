"""Command `status`: the state of all instances on this machine, without a password."""

from __future__ import annotations

import time
from dataclasses import replace
from typing import TYPE_CHECKING

from etcd_component.advice.remedy import UP, Change, Edit, Remedy
from etcd_component.advice.text import Text
from etcd_component.agent.backup import report
from etcd_component.agent.decide.peer_reports import FORMED
from etcd_component.agent.defrag import report as defrag_report
from etcd_component.agent.etcd import peers
from etcd_component.agent.etcd.client import Client
from etcd_component.agent.fence import record
from etcd_component.agent.member import crash, divergence, hidden_data, readiness
from etcd_component.agent.probes import survey
from etcd_component.agent.probes.target import Target
from etcd_component.agent.report import adoption, describe
from etcd_component.agent.runtime import claim_file, disks, node_state, required_disks
from etcd_component.agent.runtime.instance import Instance
from etcd_component.agent.system import systemd
from etcd_component.etcd_api.errors import ApiError
from etcd_component.etcd_api.quorum import quorum
from etcd_component.shared.io import files
from etcd_component.shared.io.output import say, use_terms
from etcd_component.shared.io.parallel import for_each
from etcd_component.shared.machine.paths import Paths, clusters
from etcd_component.shared.members.divergence import ONLY_COPY, PROBLEM
from etcd_component.shared.members.lifecycle import JOINED
from etcd_component.shared.observation.member import ObservedMember

if TYPE_CHECKING:
    from collections.abc import Sequence

    from etcd_component.agent.runtime.frame import Run
    from etcd_component.etcd_api.members import Member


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
    instance, client = Instance.load(paths), Client(paths.pki)
    unit, state = systemd.show(paths.unit), node_state.read(paths)
    say(f"instance    {instance.name} of cluster {paths.cluster}, data in {instance.data}")
    has_cause = _describe_causes(paths)
    say(f"unit        {describe.unit(paths, unit)}")
    say(f"version     {describe.version(instance, client)}")
    say(f"files       {describe.file_state(paths, state, unit)}")
    say(Text("certificate {certificate}", certificate=describe.certificate(paths, time.time())))
    for disk in disks.of_instance(instance):
        say(f"disk        {disk}")
    missing = required_disks.missing(paths)
    # For a member that is down, the line about its crash names the disk.
    if missing and unit.is_active:
        say("disk        " + str(missing))
    for hidden in hidden_data.look(instance.data):
        say(f"disk        {hidden.mount} hides another {hidden.directory}; see docs/disks.md")
    for line in report.lines(paths, time.time()):
        say(f"backups     {line}")
    for line in defrag_report.lines(paths, time.time()):
        say(f"defrag      {line}")
    for line in adoption.lines(paths, state):
        say(f"adoption    {line}")
    stage = peers.stage_in_cluster(instance, state, client, unit)
    say(f"membership  {describe.stage(instance, stage)}")
    last = crash.look(instance, unit)
    if last:
        say("crash       " + str(last))
    rejoin = Remedy(
        "raise {rejoin} on its {host} and run {up}", rejoin=Edit("etcd_rejoin", Change.RAISE), up=UP
    )
    if replaced := record.fenced(instance, state):
        say(f"fenced      {replaced}")
        say(
            Text(
                "to do       to let it join the restored cluster, delete {etcd_lost}, {rejoin}",
                rejoin=rejoin,
            )
        )
    elif state.is_stopped_for_restore:
        say("to do       a restore has stopped it and is not finished; run `pulumi up`")
    elif evidence := divergence.look(instance, unit):
        say(f"data        {PROBLEM} ({evidence})")
        say(Text("to do       {rejoin}; {only_copy}", rejoin=rejoin, only_copy=ONLY_COPY))
    elif fix := describe.to_do(instance, stage, unit, has_crashed=bool(last)):
        say(Text("to do       {fix}", fix=fix))
    serves = _describe_members(instance, client)
    return serves and unit.is_active and stage == JOINED and not missing and not has_cause


def _describe_causes(paths: Paths) -> bool:
    """Print what the probes show. Returns whether that is a problem."""
    target = Target.find(paths)
    causes = survey.causes(target) if target else []
    for cause in causes:
        say(
            ("note        " if cause.is_note else "cause       ") + cause.line + "; " + cause.remedy
        )
    return any(not cause.is_note for cause in causes)


def _describe_members(instance: Instance, client: Client) -> bool:
    """Print the state of the members. Returns whether they have a quorum and a leader."""
    if fault := client.fault():
        say(f"members     unknown: {fault}")
        return False
    try:
        members = sorted(client.members(instance.peer_url), key=lambda member: member.label)
    except ApiError as error:
        say("members     this one does not answer: " + str(error))
        for line in readiness.describe_peers(client, record.peers(instance)):
            say(line)
        return False
    seen = for_each(lambda member: _look(client, member), members)
    say("members   ID               role    state")
    for member, state in zip(members, seen):
        say(row(state, is_own=member.is_at(instance.peer_urls)))
    follows = client.has_leader(instance.client_url)
    say(f"quorum      {summary(seen, follows=follows)}")
    voters = [state for state in seen if state.is_voter]
    return follows and sum(not voter.error for voter in voters) >= quorum(len(voters))


def _look(client: Client, member: Member) -> ObservedMember:
    leads = member.started and client.is_leader(member.client_url)
    state = client.probe(member.peer_url)
    # A formed cluster means that the member is running.
    error = "" if state.kind == FORMED else str(state)
    return replace(ObservedMember.of(member), address=member.peer_url, error=error, is_leader=leads)


def row(member: ObservedMember, *, is_own: bool) -> str:
    """A line of the member table."""
    name = member.name if member.listed and member.listed.name else "-"
    role = "leader" if member.is_leader else "voter" if member.is_voter else "learner"
    state, own = member.error or "runs", ", this one" if is_own else ""
    return f"  {name:7} {member.id:016x} {role:7} {state}{own} at {member.address}"


def summary(seen: Sequence[ObservedMember], *, follows: bool) -> str:
    """The health of the quorum; `follows`: whether this member has a leader."""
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
