"""Findings on a split brain, and for each side the steps that keep its data.

A side is a group of members that acts as a cluster of its own. Nothing here performs I/O.
"""

import shlex
from collections.abc import Iterable, Iterator, Sequence

from etcd_component.advice.remedy import UP, Action, Command, Edit, Manual, Remedy, Step
from etcd_component.advice.text import Text
from etcd_component.etcd_api.quorum import may_remove
from etcd_component.model import quorum
from etcd_component.shared.diagnosis.finding_type import FindingType, Section, Urgency
from etcd_component.shared.machine.service import ALONE
from etcd_component.shared.members import sides
from etcd_component.shared.members.sides import Side
from etcd_component.shared.values.parsing import value_in
from etcd_component.status.results import ClusterView, Report, Row, StatusFinding
from etcd_component.text.words import join_words

SPLIT_BRAIN = FindingType(
    "split-brain",
    Section.MEMBERS,
    "The members form sides that may each have writes. [Choose the one to"
    " keep](../emergencies/split-brain.md).",
    urgency=Urgency.SPLIT_BRAIN,
)

_CHOOSE = Remedy(
    "see `etcd-cluster help split-brain`",
    choose=Manual(
        Action.DECIDE,
        "choose the side to keep, before you start a member or mend the network. With Patroni,"
        " keep the side that PostgreSQL's primary uses, and check for a second primary. The"
        " cluster LOSES THE WRITES that only another side has; its nodes keep a copy of their data",
    ),
)


def split_findings(view: ClusterView) -> Iterator[StatusFinding]:
    """Report a split brain, with the state of each side."""
    if view.sides:
        states = "; ".join(_describe_side(side, view.rows) for side in view.sides)
        yield StatusFinding(SPLIT_BRAIN, f"{sides.describe_split(view.sides)}. {states}", _CHOOSE)


def is_serving(side: Side, rows: Iterable[Row]) -> bool:
    """Return whether a member of this side can read through a quorum."""
    return any(row.observed.healthy for row in rows if row.name in side.names)


def revision(side: Side, rows: Iterable[Row]) -> int:
    """Return the highest revision among the members of this side, or 0 if none answers."""
    return max((row.observed.revision for row in rows if row.name in side.names), default=0)


def _describe_side(side: Side, rows: tuple[Row, ...]) -> str:
    state = "serving" if is_serving(side, rows) else "not serving" if side.running else "no answer"
    number = revision(side, rows)
    return f"{join_words(side.names)}: {state}" + (f", at revision {number}" if number else "")


def steps_to_keep(side: Side, report: Report) -> Iterator[Step]:
    """Yield the steps that leave one cluster, with the data of this side.

    The other sides are stopped first. If one of them was split off with `force-new-cluster`,
    contact with it would make this side's members exit.
    """
    rows = [row for row in report.rows if row.declared]
    kept = [row for row in rows if row.name in side.names]
    dropped = [row for row in rows if row.name not in side.names]
    if silent := [row.name for row in dropped if row.may_be_gone]:
        yield _lost_machine_step(silent, side, rows)
    for row in dropped:
        is_off = row.facts and row.facts.unit == "inactive" and not row.facts.is_enabled
        if sides.side_of(row.name, report.sides) and not is_off:
            yield Command(f"systemctl disable --now {ALONE} {row.unit}", row.name)
    if any(row.is_ailing or not row.facts for row in rows):
        yield Manual(Action.MEND_NETWORK, "make sure that all machines run and reach each other")
    for row in kept:
        if row.name not in side.running:
            yield Command(f"systemctl enable --now --no-block {row.unit}", row.name)
    voters = [row for row in kept if row.observed.is_voter]
    if is_serving(side, rows) or len(voters) >= quorum(len(side.voters) or 1):
        yield from _corrections(kept)
        yield from (row.next_rejoin for row in dropped)
    else:
        newest = max(voters or kept, key=lambda row: row.observed.revision)
        yield Edit("etcd_restore", {"from": newest.name, "number": report.next_restore})
    yield UP


def _lost_machine_step(silent: Sequence[str], side: Side, rows: Sequence[Row]) -> Manual:
    """Return the step that asks the user to mark silent machines as lost if they are gone.

    Removing half of the voters or more takes a restore. A member that serves cannot be the source
    of a restore, so the step then also asks for a backup.
    """
    words = Text(
        "if the machine of {names} is gone for good, set {etcd_lost:true} on its {host}, and skip"
        " the steps for it below",
        names=" or ".join(silent),
    )
    voters = {row.name for row in rows if row.declared and not row.declared.learner}
    if is_serving(side, rows) and not may_remove(len(voters), len(voters - {*silent})):
        words += Text(
            ". If half of the voters or more are gone, also take a backup now, and name it in"
            " {etcd_restore} (see `etcd-cluster help restore/restore-yesterdays-backup`)"
        )
    return Manual(Action.DECIDE, words)


def _corrections(kept: Sequence[Row]) -> Iterator[Step]:
    """Yield the steps that undo a changed peer URL and a leftover `force-new-cluster`.

    A wrong peer URL would keep the other members from joining, and the flag would remove them at
    the next start.
    """
    for row in kept:
        entry, url = row.observed.listed, row.declared.peer_url if row.declared else ""
        if entry and url not in entry.peer_urls:
            yield Command(f"etcdctl member update {entry.id:x} --peer-urls={shlex.quote(url)}")
    for row in kept:
        if row.facts and value_in(row.facts.configuration, "force-new-cluster"):
            yield row.next_repair
