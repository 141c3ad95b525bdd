"""Command `guard`: record on the node that its stack uses the member, and the safeguard.

Pulumi runs the same `uninstall` whether it replaces a node's resource or destroys the cluster. But
only a deletion also deletes the resources that depend on it, and so runs `guard --remove` first.
An update that takes back an unfinished destroy runs `guard` before it touches that resource.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from etcd_component.agent.decide import conflicts, guard
from etcd_component.agent.decide.operations import Operation
from etcd_component.agent.decide.verdict import Proceed, Refuse
from etcd_component.agent.etcd.client import Client
from etcd_component.agent.etcd.peers import is_listed_by_peers
from etcd_component.agent.install import final_snapshot, hand_back
from etcd_component.agent.member import succession
from etcd_component.agent.runtime import claim_file, markers, node_state
from etcd_component.agent.runtime.instance import Instance
from etcd_component.agent.runtime.options import GuardOptions
from etcd_component.agent.system.output import say
from etcd_component.agent.system.paths import Paths

if TYPE_CHECKING:
    from etcd_component.agent.decide.node_state import NodeState
    from etcd_component.agent.decide.verdict import Verdict
    from etcd_component.agent.runtime.frame import Run


def run(run: Run[GuardOptions]) -> None:
    """Write the guard file, or with --remove delete it. Raises Refusal."""
    options, paths = run.options, run.paths
    if not options.remove:
        markers.note_in_use(paths, safeguard=options.safeguard)
        say(f"{options.name}: the safeguard is {'on' if options.safeguard else 'off'}")
        return
    if node_state.read(paths).is_taken_over:
        succession.give_back(paths)
        return
    keeps_data = hand_back.if_unfinished(run)
    # No member has stopped yet, so a refusal leaves the cluster running.
    if not (keeps_data or options.no_final_snapshot) and (
        database := final_snapshot.database(paths)
    ):
        final_snapshot.require_space(paths, database)
    markers.forget_in_use(paths)
    say(f"{options.name}: may be uninstalled")


def check(run: Run) -> Verdict:
    """Whether the guard lets a command run."""
    state = node_state.read(run.paths)
    if run.word == "uninstall":
        seen = _observe(run.paths, state)
        if seen.is_in_use and not seen.is_member:
            seen = replace(seen, is_listed=_is_listed(run.paths, state))
        return guard.may_uninstall(seen, confirmed=not run.options.owner)
    if run.word == "leave" and (reason := _objection_to_leaving(run.paths, state)):
        return Refuse(reason)
    if run.word == "leave" or (isinstance(run.options, GuardOptions) and run.options.remove):
        return guard.may_leave(_observe(run.paths, state))
    return Proceed()


def _objection_to_leaving(paths: Paths, state: NodeState) -> str:
    denial = f"{claim_file.held(paths).name} cannot leave"
    # Deletions come last in an update, so the other members have finished or given up a restore.
    ending = (Operation.RESTORE,)
    return state.adoption_fault or conflicts.objection(state, Operation.SHRINK, denial, ending)


def _is_listed(paths: Paths, state: NodeState) -> bool:
    """Ask the cluster: an interrupted join leaves a member whose own files do not say so."""
    instance = Instance.find(paths)
    if instance is None or not instance.holds_member or state.has_left:
        return False
    client = Client(paths.pki)
    return not client.fault() and is_listed_by_peers(client, instance, state.initial_cluster)


def _observe(paths: Paths, state: NodeState) -> guard.Guarded:
    # A restore and a rejoin delete the membership file for a while.
    is_member = (
        state.has_joined if state.has_membership else final_snapshot.database(paths) is not None
    )
    return guard.Guarded(
        name=claim_file.held(paths).name,
        is_member=is_member,
        is_in_use=state.is_in_use,
        safeguard=state.has_safeguard,
        file=str(paths.guard),
    )
