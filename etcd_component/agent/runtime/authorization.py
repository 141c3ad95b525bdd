"""Whether a command may change this machine, and the confirmation before a removal."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_component.agent.decide.claiming import authorization
from etcd_component.agent.decide.verdict import Proceed
from etcd_component.agent.install import guard
from etcd_component.agent.runtime import claim_file
from etcd_component.agent.system import files, systemd
from etcd_component.agent.system.output import complain, refuse
from etcd_component.agent.system.paths import Paths, clusters

if TYPE_CHECKING:
    from etcd_component.agent.decide.claiming import Held
    from etcd_component.agent.decide.verdict import Verdict
    from etcd_component.agent.runtime.frame import Run

_NAMES_A_USER = {"drop-role", "drop-user", "declare"}
"""Commands whose --name is a user or role, not an instance."""
_CAN_REMOVE = {"exporter", "backup-config", "guard"}
"""Commands that remove something if --remove is set."""


def authorize(run: Run) -> Verdict:
    """Whether the command may run on this machine. Raises Refusal if a removal is not confirmed."""
    options, paths = run.options, Paths(run.options.cluster)
    held = claim_file.held(paths)
    if not options.owner and run.word in {"leave", "uninstall"}:
        _confirm_removal(run, paths, held)
    verdict = authorization(
        held,
        options.instance if run.word in _NAMES_A_USER else options.meant,
        options.owner,
        removes=run.command.removes or (run.word in _CAN_REMOVE and options.remove),
        may_finish=run.word == "uninstall" and not clusters(),
    )
    return guard.check(run, paths) if isinstance(verdict, Proceed) else verdict


def _confirm_removal(run: Run, paths: Paths, held: Held) -> None:
    """Return if the removal was confirmed with --name and --yes. Otherwise raises Refusal."""
    options = run.options
    more = " --remove-data" if options.remove_data else ""
    more += " --remove-software" if options.remove_software else ""
    more += " --no-final-snapshot" if options.no_final_snapshot else ""
    if not held.name:
        _confirm_leftovers(run, paths, more)
        return
    if options.yes and options.meant:
        return
    complain("\n".join(_described(run, paths, held)))
    refuse(
        f"nothing was removed. To confirm: etcd-node {run.word} --cluster {held.cluster} --name"
        f" {held.name}{more} --yes"
    )


def _confirm_leftovers(run: Run, paths: Paths, more: str) -> None:
    leftovers = []
    if files.is_ours(paths.unit_file):
        leftovers.append(f"the unit {paths.unit}")
    if run.word == "uninstall" and run.options.remove_data and paths.snapshots.is_dir():
        leftovers.append(f"snapshots in {paths.snapshots} (they would be DELETED)")
    if leftovers and not run.options.yes:
        refuse(
            f"no stack has claimed cluster {paths.cluster} on this machine, but these remain:"
            f" {', '.join(leftovers)}. Nothing was removed. To remove them: etcd-node {run.word}"
            f" --cluster {paths.cluster}{more} --yes"
        )


def _described(run: Run, paths: Paths, held: Held) -> list[str]:
    claimed = claim_file.read(paths)
    data = (claimed.data if claimed else "") or "an unknown directory"
    if run.word == "leave":
        fate = "; they stay"
    elif run.options.remove_data:
        fate = ", and would be DELETED"
    else:
        fate = "; they stay without --remove-data"
    lines = [
        f"`{run.word}` applies to this instance:",
        f"  instance  {held.name} of cluster {held.cluster}",
        f"  owner     {held.owner or 'no stack'}",
        f"  etcd      {paths.unit} is {systemd.show(paths.unit).active}",
        f"  data      in {data}{fate}",
    ]
    if run.word == "uninstall" and files.has_content(paths.membership):
        lines.append("  member    joined; it still counts for the quorum unless it leaves first")
    return lines
