"""Findings on backups that are dated in the future. Nothing here performs I/O.

Deleting a backup is advised only if three clocks agree that its date is in the future: the node's
clock, this machine's clock, and the time that most machines have.
"""

from collections.abc import Iterator

from etcd_component.advice.remedy import Action, Command, Manual, Remedy, by_hand
from etcd_component.shared.backups import future
from etcd_component.shared.backups.backup_names import BackupName
from etcd_component.shared.diagnosis.finding_type import FindingType, Section
from etcd_component.shared.protocol.facts import BackupFacts
from etcd_component.shared.values.times import how_old, is_ahead
from etcd_component.status.results import ClusterView, StatusFinding

BACKUP_FUTURE = FindingType(
    "backup-future",
    Section.DATABASE,
    "A backup is [dated in the future](../operations/backup.md#backups-dated-in-the-future).",
)

_KEEP = by_hand(Action.REFER, "keep every backup until the cluster serves again")


def future_findings(view: ClusterView) -> Iterator[StatusFinding]:
    """Report backups that are dated in the future. Without a quorum, advise no deletion."""
    now, voter = view.observation.agreed_time, view.serving_voter
    latest = max(now, view.observation.time)
    take = f"etcd-node backup --cluster {view.cluster.name}"
    shared: dict[str, list[BackupFacts]] = {}
    for name, facts in view.observation.inspected.items():
        for target in facts.backups:
            if target.directory and (names := _future_dated_names([target], latest)):
                remedy = Remedy(
                    "take a new one with {take}, then {remove}",
                    take=Command(take, name),
                    remove=future.advise_deletion(names, target.target, target.directory, name),
                )
                yield StatusFinding(
                    BACKUP_FUTURE, _problem(target.target, names), remedy if voter else _KEEP, name
                )
            elif is_ahead(target.taken, now):
                yield _wrong_clock_finding(name, target, now, take)
            elif not target.directory:
                shared.setdefault(target.target, []).append(target)
    for place, views in sorted(shared.items()):
        # Several nodes list a shared target, at different times. Use only the nodes that know its
        # newest backup, because their listings are the latest.
        newest = max(view.taken for view in views)
        if names := _future_dated_names([view for view in views if view.taken == newest], latest):
            remedy = Remedy(
                "{remove}, then run {take} on a node",
                remove=future.advise_deletion(names, f"the backup target {place}"),
                take=Command(take, voter),
            )
            yield StatusFinding(BACKUP_FUTURE, _problem(place, names), remedy if voter else _KEEP)


def _future_dated_names(views: list[BackupFacts], now: float) -> list[str]:
    names = {BackupName.parse(name) for view in views for name in view.ahead}
    return sorted(str(name) for name in names if name and is_ahead(name.taken, now))


def _problem(target: str, names: list[str]) -> str:
    return f"in target {target}, {future.describe_count(len(names))}"


def _wrong_clock_finding(name: str, target: BackupFacts, now: float, take: str) -> StatusFinding:
    problem = (
        f"its newest backup in target {target.target} is {how_old(now - target.taken)}: its clock"
        " is or was ahead, or this machine's is behind"
    )
    remedy = Remedy(
        "{clocks}, then run {take} on that node",
        clocks=Manual(Action.SET_CLOCK, f"correct the clocks of {name} and of this machine", name),
        take=Command(take, name),
    )
    return StatusFinding(BACKUP_FUTURE, problem, remedy.as_partial(), name)
