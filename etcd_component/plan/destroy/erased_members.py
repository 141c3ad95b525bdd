"""The members that an unfinished destroy has erased, and the advice for a recovery.

If a step of `pulumi destroy --continue-on-error` fails, Pulumi keeps only the resources that the
failed step depends on. It uninstalls the other nodes, and deletes the CA and root's password, so no
update can continue that cluster. The preview, the status, `destroy` and `inspect` all take their
wording from here.
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from enum import Enum, auto
from typing import Final
from urllib.parse import urlsplit

from etcd_component.advice.codes import Coded
from etcd_component.advice.message import Message
from etcd_component.advice.remedy import DESTROY, UP, Action, Edit, Manual, Remedy
from etcd_component.advice.text import Text
from etcd_component.plan.types import StackPlan
from etcd_component.shared.machine.paths import FINAL_SNAPSHOTS
from etcd_component.shared.operations import table
from etcd_component.shared.operations.operations import Operation
from etcd_component.state.records.cluster import ClusterRecord
from etcd_component.text.words import join_words

_PAGE: Final = "`etcd-cluster help destroy/members-are-erased`"
FINAL_FILE: Final = "./final.db"
COPY_FINAL_SNAPSHOT: Final = Manual(
    Action.OTHER,
    f"copy this destroy's final snapshot with the highest revision from {FINAL_SNAPSHOTS} on the"
    f" nodes to {FINAL_FILE}",
)
_UNDECLARE: Final = Manual(Action.OTHER, "delete the cluster's declaration")


class Kept(Enum):
    """How much of a member's data an uninstall keeps."""

    FINAL_SNAPSHOT = auto()
    DATA = auto()
    NOTHING = auto()
    UNKNOWN = auto()


@dataclass(frozen=True, slots=True)
class Remains:
    """What is left of a cluster after a destroy has erased some of its members."""

    gone: tuple[str, ...]
    """The names of the erased members, or their addresses if the state has lost the names."""
    left: Mapping[str, str]
    """The data directories of the remaining members, by name."""
    kept: Kept

    @property
    def loss(self) -> str:
        """A clause that says what has become of the members."""
        count = f"{len(self.gone)} of {len(self.gone) + len(self.left)} members"
        which = f"{count} ({join_words(self.gone)})"
        return {
            Kept.FINAL_SNAPSHOT: f"has erased {which}, after a final snapshot on each node",
            Kept.DATA: f"has uninstalled {which}, and kept the data",
            Kept.NOTHING: f"has erased {which}, without a final snapshot",
            Kept.UNKNOWN: f"has uninstalled {which}",
        }[self.kept]


def find_remains(record: ClusterRecord) -> Remains | None:
    """Return what is left, or None unless an unfinished destroy has uninstalled a member.

    Also return None during an adoption, because a destroy then returns the members to the tool that
    ran them before, and erases nothing.
    """
    if Operation.DESTROY not in record.under_way or record.adoption.is_pending:
        return None
    instances = record.instances.values()
    gone = [each.name for each in instances if not (each.is_claimed or each.lost)]
    # An erased instance may have no record left. Pulumi deletes the cluster's own outputs last, so
    # find such instances in the cluster's endpoints.
    known = {urlsplit(each.declared_client_url).hostname for each in instances}
    hosts = (urlsplit(f"//{endpoint}").hostname for endpoint in record.endpoints)
    gone += [host for host in hosts if host and host not in known]
    left = {each.name: each.claim.data_dir for each in record.installed if each.claim}
    return Remains(tuple(gone), left, infer_kept(record)) if gone else None


def infer_kept(record: ClusterRecord) -> Kept:
    """Infer how much data the erased members have kept.

    Their records are gone, so use those of the remaining members, which have the same settings.
    """
    if not record.installed:
        return Kept.UNKNOWN
    if not any(each.removes_data for each in record.installed):
        return Kept.DATA
    has_snapshots = all(each.final_snapshot for each in record.installed)
    return Kept.FINAL_SNAPSHOT if has_snapshots else Kept.NOTHING


def advise_removal(*, shares_stack: bool) -> Remedy:
    """Return the remedy that removes a cluster.

    If the cluster shares its stack, advise deleting its declaration, because a destroy would remove
    the other clusters too.
    """
    if not shares_stack:
        return Remedy("run {destroy}", destroy=DESTROY)
    return Remedy("{delete} and run {up}", delete=_UNDECLARE, up=UP)


def removes_cluster(remedy: Remedy) -> bool:
    """Return whether a remedy has the steps of `advise_removal`."""
    return DESTROY in remedy.steps or _UNDECLARE in remedy.steps


def advise_data_recovery(found: Remains, *, shares_stack: bool = False) -> Remedy:
    """Return the advice to finish the destroy, and restore the newest data into a new cluster."""
    declare = Remedy("{step}, ", step=_by_hand("declare the cluster again"))
    return Remedy(
        "to get the data back, {save}; {declare}set {restore} and run {up}; then {clients}"
        " (see {page})",
        save=_advise_saving(found, advise_removal(shares_stack=shares_stack)),
        declare=declare if shares_stack else "",
        restore=Edit("etcd_restore", {"from": FINAL_FILE, "number": 1}),
        up=UP,
        clients=_by_hand("give the clients without `hosts` their new files"),
        page=_PAGE,
    )


def _advise_saving(found: Remains, remove: Remedy) -> Remedy:
    """Return the steps that free the nodes and save the newest data in one file."""
    names, newest = join_words([*found.left]), COPY_FINAL_SNAPSHOT
    if not found.left:
        unsure = "" if found.kept is Kept.FINAL_SNAPSHOT else " (or else a backup)"
        return Remedy("{copy}{unsure}; {remove}", copy=newest, unsure=unsure, remove=remove)
    cure = _by_hand(f"fix what the destroy has failed at on {names}")
    finish = Remedy("{cure}, and {remove}", cure=cure, remove=remove)
    if found.kept is Kept.FINAL_SNAPSHOT:
        # The members that are left may have taken writes since, so their snapshots count too.
        return Remedy("{finish}; {copy}", finish=finish, copy=newest)
    last, data = [*found.left.items()][-1]
    order = ", in that order" if len(found.left) > 1 else ""
    move = _by_hand("move any data directories away that are left on the nodes")
    return Remedy(
        "{stop}, and {copy}; only then {finish}{move}",
        stop=_by_hand(f"stop etcd on {names}{order}"),
        copy=_by_hand(f"copy {data}/member/snap/db from {last} to {FINAL_FILE}"),
        finish=finish,
        move="" if found.kept is Kept.NOTHING else Remedy("; {move}", move=move),
    )


def _by_hand(words: str) -> Manual:
    return Manual(Action.OTHER, words)


def warning(record: ClusterRecord, *, shares_stack: bool) -> str:
    """Return the warning of `etcd-cluster destroy`; empty unless the cluster has lost members."""
    found = find_remains(record)
    if found is None:
        return ""
    return Text(
        "cluster {name}: an unfinished destroy {loss}; {way}",
        name=record.name,
        loss=found.loss,
        way=advise_data_recovery(found, shares_stack=shares_stack),
    )


def refuse_without_credentials(stack: StackPlan) -> Iterator[Message]:
    """Refuse to update a cluster whose root password a destroy has deleted from the state."""
    decision = table.decide_during(Operation.DESTROY, Operation.REVERT, is_irreversible=True)
    for plan in stack.clusters:
        if not (plan.previous.has_lost_credentials and decision.is_refused):
            continue
        if found := find_remains(plan.previous):
            text = Coded(
                "destroy-erased-members",
                "{reason}, and {loss}",
                reason=decision.reason,
                loss=found.loss,
            )
            remedy = advise_data_recovery(found, shares_stack=len(stack.previous.clusters) > 1)
        else:
            names = join_words([each.name for each in plan.previous.installed])
            text = Coded(
                "destroy-deleted-credentials",
                "{reason}, but not uninstalled {names}",
                reason=decision.reason,
                names=names,
            )
            remedy = decision.remedy
        yield Message.refusal(plan.place, text, decision.append_rule(remedy))
