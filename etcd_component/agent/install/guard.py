"""Commands `guard` and `removal-check`, which keep Pulumi from uninstalling an active member.

A member that its cluster still lists is uninstalled only together with the whole cluster. The guard
file on the node records that the stack still uses the instance.

Pulumi runs the same `uninstall` whether it replaces a node's resource, deletes that one node, or
destroys the cluster. The commands that it runs before `uninstall` tell these cases apart:

- A replacement runs nothing, so the guard file is still there, and `uninstall` refuses.
- A deletion runs `guard --remove` and then `removal-check`, which fails for a listed member.
- A destroy of the whole cluster runs `guard --remove`, and Pulumi skips `removal-check`.

An update after an unfinished destroy runs `guard`, which writes the guard file again, before it
touches the node's resource.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from etcd_component.agent.decide import conflicts, guard
from etcd_component.agent.etcd.client import EtcdClient
from etcd_component.agent.etcd.peers import is_listed_by_peers, is_unknown_to_peers
from etcd_component.agent.install import final_snapshot, hand_back
from etcd_component.agent.member.adopted import stack_takeover
from etcd_component.agent.runtime import claim_file, markers, node_state
from etcd_component.agent.runtime.instance import Instance
from etcd_component.agent.runtime.options import GuardOptions
from etcd_component.shared.io.output import refuse, say
from etcd_component.shared.machine.paths import Paths
from etcd_component.shared.members.peer import parse_peers
from etcd_component.shared.operations.operations import Operation
from etcd_component.shared.operations.verdict import Proceed, RefuseVerdict

if TYPE_CHECKING:
    from etcd_component.agent.decide.node_state import NodeState
    from etcd_component.agent.runtime.frame import Run
    from etcd_component.shared.operations.verdict import Verdict


def run(run: Run[GuardOptions]) -> None:
    """Write the guard file, or delete it with --remove. Raises Refusal.

    Without --remove, also record which members were not part of earlier restores. `agent.fence`
    queries them to detect a later restore.
    """
    options, paths = run.options, run.paths
    if not options.remove:
        markers.note_in_use(paths, safeguard=options.safeguard)
        markers.note_left_behind(paths, parse_peers(options.left_behind))
        say(f"{options.name}: the safeguard is {'on' if options.safeguard else 'off'}")
        return
    state = node_state.read(paths)
    if state.is_taken_over:
        stack_takeover.give_back(paths, state)
        say(f"{options.name}: will not be uninstalled")
        return
    keeps_data = hand_back.undo_unfinished_adoption(run, state)
    # Check the space for the final snapshot now. No member has stopped yet, so a refusal leaves the
    # cluster running.
    if not (keeps_data or options.no_final_snapshot) and (
        database := final_snapshot.find_database(paths, state)
    ):
        final_snapshot.require_space(paths, database)
    markers.forget_in_use(paths)
    say(f"{options.name}: may be uninstalled")


def check_removal(run: Run) -> None:
    """Raise Refusal if an uninstall would erase a listed member (command `removal-check`).

    The command changes nothing, so a destroy of the whole cluster may follow the refusal.
    """
    paths = run.paths
    state = node_state.read(paths)
    seen = _observe(paths, state)
    # A member whose adoption is unfinished needs no check: the uninstall returns it to its former
    # owner, under which it keeps running.
    is_given_back = state.is_taken_over or bool(
        state.adoption and state.adoption.is_foreign and state.adoption.is_pending
    )
    if not is_given_back:
        is_listed = not _is_removed(paths, state) if seen.is_member else _is_listed(paths, state)
        verdict = guard.may_go_alone(replace(seen, is_listed=is_listed))
        if isinstance(verdict, RefuseVerdict):
            refuse(verdict.reason)
    say(f"{seen.name}: an uninstall would erase no member of the cluster")


def check(run: Run, state: NodeState) -> Verdict:
    """Decide whether the guard lets a command run."""
    if run.word == "uninstall":
        seen = _observe(run.paths, state)
        if seen.is_in_use and not seen.is_member:
            seen = replace(seen, is_listed=_is_listed(run.paths, state))
        return guard.may_uninstall(seen, confirmed=not run.options.owner)
    if run.word == "leave" and (reason := _objection_to_leaving(run.paths, state)):
        return RefuseVerdict(reason)
    if run.word == "leave" or (isinstance(run.options, GuardOptions) and run.options.remove):
        return guard.may_leave(_observe(run.paths, state))
    return Proceed()


def _objection_to_leaving(paths: Paths, state: NodeState) -> str:
    denial = f"{claim_file.read_holder(paths).name} cannot leave"
    # An unfinished restore on this node does not block the leave. Deletions come last in an update,
    # so the other members have finished or given up that restore by now.
    ending = (Operation.RESTORE,)
    return state.adoption_fault or conflicts.objection(state, Operation.SHRINK, denial, ending)


def _is_listed(paths: Paths, state: NodeState) -> bool:
    """Return whether a peer lists the instance as a started member.

    The peers are asked because after an interrupted join, the instance's own files do not show that
    it is a member.
    """
    instance = Instance.find(paths)
    if instance is None or not instance.holds_member or state.has_left:
        return False
    client = EtcdClient(paths.pki)
    return not client.fault() and is_listed_by_peers(client, instance, state.initial_cluster)


def _is_removed(paths: Paths, state: NodeState) -> bool:
    """Return whether the peers report that the instance was removed.

    The files of a member do not show that another member has removed it.
    """
    instance, client = Instance.find(paths), EtcdClient(paths.pki)
    if instance is None or client.fault():
        return False
    return is_unknown_to_peers(client, instance, state.initial_cluster)


def _observe(paths: Paths, state: NodeState) -> guard.Guarded:
    # A restore and a rejoin delete the membership file for a while. Without that file, count the
    # instance as a member if it has a database.
    is_member = (
        state.has_joined
        if state.has_membership
        else final_snapshot.find_database(paths, state) is not None
    )
    return guard.Guarded(
        name=claim_file.read_holder(paths).name,
        is_member=is_member,
        is_in_use=state.is_in_use,
        safeguard=state.has_safeguard,
        file=str(paths.guard),
    )
