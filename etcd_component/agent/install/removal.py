"""Authorizing the commands that remove an instance.

A person must confirm the removal with --name and --yes. The machine must also belong to the
instance (`claim_file`), and the member must not be protected (`guard`).
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_component.agent.backup import left_behind
from etcd_component.agent.install import final_snapshot, guard
from etcd_component.agent.runtime import claim_file, node_state
from etcd_component.agent.runtime.options import LeaveOptions, UninstallOptions
from etcd_component.agent.system import systemd
from etcd_component.shared.io import files
from etcd_component.shared.io.output import complain, refuse
from etcd_component.shared.machine.paths import FINAL_SNAPSHOTS, Paths
from etcd_component.shared.operations.verdict import Proceed

if TYPE_CHECKING:
    from etcd_component.agent.decide.claiming import Held
    from etcd_component.agent.decide.node_state import NodeState
    from etcd_component.agent.runtime.frame import Run
    from etcd_component.shared.operations.verdict import Verdict


def authorize(run: Run) -> Verdict:
    """Decide whether `leave`, `uninstall` or `guard` may run. Raises Refusal if unconfirmed."""
    options, paths = run.options, run.paths
    state = node_state.read(paths)
    if not options.owner and isinstance(options, LeaveOptions):
        _confirm_removal(
            run.word, UninstallOptions(**vars(options)), paths, state, claim_file.read_holder(paths)
        )
    verdict = claim_file.authorize(run)
    return guard.check(run, state) if isinstance(verdict, Proceed) else verdict


def _confirm_removal(
    word: str, options: UninstallOptions, paths: Paths, state: NodeState, held: Held
) -> None:
    """Raise Refusal unless the removal was confirmed with --name and --yes."""
    more = " --remove-data" if options.remove_data else ""
    more += " --remove-software" if options.remove_software else ""
    more += " --no-final-snapshot" if options.no_final_snapshot else ""
    if not held.name:
        _confirm_leftovers(word, options, paths, more)
        return
    if options.yes and options.meant:
        return
    complain("\n".join(_describe_instance(word, options, paths, state, held)))
    refuse(
        f"nothing was removed. To confirm: etcd-node {word} --cluster {held.cluster} --name"
        f" {held.name}{more} --yes"
    )


def _confirm_leftovers(word: str, options: UninstallOptions, paths: Paths, more: str) -> None:
    leftovers = []
    if files.is_ours(paths.unit_file):
        leftovers.append(f"the unit {paths.unit}")
    if word == "uninstall" and options.remove_data and paths.snapshots.is_dir():
        leftovers.append(f"snapshots in {paths.snapshots} (they would be DELETED)")
    if leftovers and not options.yes:
        refuse(
            f"no stack has claimed cluster {paths.cluster} on this machine, but these remain:"
            f" {', '.join(leftovers)}. Nothing was removed. To remove them: etcd-node {word}"
            f" --cluster {paths.cluster}{more} --yes"
        )


def _describe_instance(
    word: str, options: UninstallOptions, paths: Paths, state: NodeState, held: Held
) -> list[str]:
    claimed = claim_file.read(paths)
    data = (claimed.data if claimed else "") or "an unknown directory"
    if word == "leave":
        fate = "; they stay"
    elif options.remove_data:
        fate = ", and would be DELETED"
    else:
        fate = "; they stay without --remove-data"
    lines = [
        f"`{word}` applies to this instance:",
        f"  instance  {held.name} of cluster {held.cluster}",
        f"  owner     {held.owner or 'no stack'}",
        f"  etcd      {paths.unit} is {systemd.show(paths.unit).active}",
        f"  data      in {data}{fate}",
    ]
    if word == "uninstall" and state.has_membership:
        lines.append("  member    joined; it still counts for the quorum unless it leaves first")
    if word == "uninstall" and options.remove_data:
        if not options.no_final_snapshot and final_snapshot.find_database(paths, state):
            lines.append(f"A final snapshot stays in {FINAL_SNAPSHOTS}, until you delete it.")
        lines += left_behind.describe(paths, has_left=state.has_left)
    return lines
