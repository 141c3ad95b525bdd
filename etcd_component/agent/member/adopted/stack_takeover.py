"""Passing an installed member from one Pulumi stack to another stack that adopts it.

The claim, a file on the node, names the stack that may change the member. The node also stores the
numbers of the last rejoin, repair and restore that were done. The adopting stack counts these from
the start, so the numbers are reset: otherwise its requests would be skipped as already done.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_component.advice import codes
from etcd_component.agent.member.data import data_owner
from etcd_component.agent.runtime import claim_file, markers, own_data, restore_progress
from etcd_component.agent.runtime.instance import Instance
from etcd_component.shared.io import files
from etcd_component.shared.io.output import refuse, say
from etcd_component.shared.restore.kept_data import restore_number_of
from etcd_component.shared.values.parsing import first_group

if TYPE_CHECKING:
    from etcd_component.agent.decide.node_state import NodeState
    from etcd_component.agent.runtime.options import NodeOptions
    from etcd_component.shared.machine.paths import Paths


def require_not_superseded(paths: Paths, state: NodeState, owner: str) -> None:
    """Raise Refusal if another stack has adopted the member from the stack `owner`."""
    is_former = owner in state.superseded
    if is_former and claim_file.read_holder(paths).owner != owner:
        refuse(
            codes.Coded(
                "stack-superseded",
                "another stack has adopted cluster {cluster} from this one; no changes were made."
                " Use that stack, or adopt the cluster with a new one",
                cluster=paths.cluster,
            )
        )


def take_over(
    paths: Paths, state: NodeState, claim: claim_file.Claim, options: NodeOptions
) -> None:
    """Claim the member and its data for another stack. Raises Refusal.

    The inventory's `etcd_rejoin` and `etcd_repair` numbers are recorded as done, so that the
    adoption itself causes no rejoin or repair.
    """
    former = claim_file.read_holder(paths).owner
    if former != claim.owner:
        # If an earlier takeover never finished, keep its record: `give_back` must return the member
        # to the original stack.
        if not state.is_taken_over:
            markers.begin_takeover(paths)
        markers.note_superseded(paths, dict.fromkeys([*state.superseded, *former.split()]))
        say(f"{claim.name}: taken over from {f'stack {former}' if former else 'no stack'}")
    # Write the claim before resetting the rejoin and repair numbers. Otherwise the former stack
    # could still change the member, and would take its own numbers for new requests.
    files.atomic_write(paths.claim, str(claim))
    if state.is_taken_over or former != claim.owner:
        markers.forget_files_of_stack(paths)
        if options.rejoin:
            markers.note_rejoin_done(paths, options.rejoin)
        if options.repair:
            markers.note_repair_done(paths, options.repair)
    _mark_data(paths, state)


def give_back(paths: Paths, state: NodeState) -> None:
    """Undo `take_over`. etcd keeps running, with the files that it has now. Raises Refusal."""
    if not state.is_taken_over:
        return
    if state.former_stack is None:
        refuse(f"{paths.former_stack} is damaged, so the member stays with this stack")
    # Write the data's owner file before the claim is put back. If this run is interrupted, the next
    # run skips a member whose claim names the former stack, and would never correct the file.
    if owner := first_group(r"^owner=(.*)$", state.former_stack.get(paths.claim.name, "")):
        _mark_data(paths, state, owner=owner)
    markers.put_back_files_of_stack(paths, state.former_stack)
    markers.end_takeover(paths)
    say(
        f"{claim_file.read_holder(paths).name}: keeps running, and is given back to its"
        " former stack"
    )


def _mark_data(paths: Paths, state: NodeState, **fields: str) -> None:
    instance = Instance.find(paths)
    if instance and state.has_joined:
        data_owner.write(instance, **fields)


def finish(paths: Paths, state: NodeState) -> None:
    """End the takeover, and forget the former stack's restores.

    Data that those restores replaced is kept, relabelled as replaced by restore 0. This cannot be
    done earlier: if the member is given back to the former stack, the fence (the service that stops
    a member which has missed a restore) needs the restore numbers.
    """
    if not state.is_taken_over:
        return
    instance = Instance.load(paths)
    restore_progress.discard_scratch(instance)
    for path in own_data.directories(paths, instance.real):
        if number := restore_number_of(path.name):
            name = path.name.replace(restore_progress.label(number), restore_progress.label(0))
            own_data.record(paths, instance.real, path.with_name(name))
            files.move(path, path.with_name(name))
    markers.forget_restores(paths)
    markers.end_takeover(paths)
