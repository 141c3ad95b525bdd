"""Detection of members that were uninstalled from their machines, without Pulumi's state.

Such members cannot be started, so this advice replaces the usual advice for a member that is down.
A final snapshot is the one that a destroy leaves on a node. Nothing here performs I/O.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from etcd_component.advice.remedy import Action, Command, Manual, Remedy
from etcd_component.advice.text import join
from etcd_component.etcd_api.members import Member
from etcd_component.plan.destroy.erased_members import Kept, Remains, advise_data_recovery
from etcd_component.shared.adoption.adoption import endpoint
from etcd_component.shared.adoption.found import ACCEPTED, Found
from etcd_component.shared.machine.finding import MachineFinding
from etcd_component.status.discovery.inspection import Inspection
from etcd_component.text.words import join_words


@dataclass(frozen=True, slots=True)
class Uninstalled:
    """A cluster whose member list still has members that were uninstalled."""

    cluster: str
    machines: tuple[Inspection, ...]
    """The machines that had the uninstalled members."""
    running: tuple[Found, ...]
    """The members that still run."""
    finding: MachineFinding


def find(answers: Sequence[Inspection]) -> Iterator[Uninstalled]:
    """Yield the clusters that still list members which were uninstalled from these machines."""
    running = [found for answer in answers for found in answer.running]
    clusters = {each.cluster_id: each.installed.cluster for each in running if each.installed}
    for cluster_id, name in clusters.items():
        own = tuple(each for each in running if each.cluster_id == cluster_id)
        seen = {each.member_id for each in own}
        gone = {
            member: answer
            for member in own[0].members
            for answer in answers
            if member.started and member.id not in seen and _was_uninstalled(answer, name, member)
        }
        if gone:
            yield Uninstalled(name, tuple(gone.values()), own, _finding(gone, own))


def _was_uninstalled(answer: Inspection, cluster: str, member: Member) -> bool:
    if answer.clusters is None or cluster in answer.clusters:
        return False
    is_at_its_address = answer.node.address == endpoint(member.peer_url)[0]
    return is_at_its_address or bool(_newest_final_snapshot(answer, member))


def _newest_final_snapshot(answer: Inspection, member: Member) -> str:
    """Return the name of a member's newest final snapshot; empty if there is none.

    The names have the form MEMBER-TIME-REVISION, so the newest sorts last.
    """
    own = (name for name in answer.final_snapshots if name.rsplit("-", 2)[0] == member.name)
    return max(own, default="")


def _finding(gone: dict[Member, Inspection], running: Sequence[Found]) -> MachineFinding:
    names = tuple(sorted(member.name for member in gone))
    # The recovery advice copies the data of the last member in `left`. So end `left` with the
    # members that were inspected, whose data directories are known.
    seen = {each.name: each.data_dir for each in running}
    others = (each.name for each in running[0].members if each.started)
    left = {name: "" for name in others if name not in {*names, *seen}} | seen
    snapshots = sorted(_newest_final_snapshot(answer, member) for member, answer in gone.items())
    if all(snapshots):
        found = Remains(names, left, Kept.FINAL_SNAPSHOT)
        problem = f"a destroy {found.loss} ({', '.join(snapshots)})"
    else:
        found = Remains(names, left, Kept.UNKNOWN)
        problem = f"a destroy or a reinstallation {found.loss}; a final snapshot is missing"
    # The inspection tries logins only while the cluster has a quorum, so a working login shows that
    # the remaining members still serve.
    if not any(each.access.login == ACCEPTED or each.access.has_backup_login for each in running):
        return MachineFinding(problem, advise_data_recovery(found))
    removals = (Command(f"etcdctl member remove {member.id:x}") for member in gone)
    fix = Remedy(
        "the others still serve, so run {remove}, and {adopt}",
        remove=join(" and ", (Remedy("{command}", command=each) for each in removals)),
        adopt=Manual(Action.OTHER, f"adopt the cluster without {join_words(names)}"),
    )
    return MachineFinding(problem, fix)
