"""The newest backups that the nodes remember, and findings on outdated ones."""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace

from etcd_component.advice.remedy import Action, Command, Manual, Remedy
from etcd_component.advice.text import change_in_both
from etcd_component.shared.backups.backup import is_overdue, is_unverified
from etcd_component.shared.diagnosis.finding_type import FindingType, Section, Severity
from etcd_component.shared.machine.node_services import BACKUP
from etcd_component.shared.machine.paths import Paths
from etcd_component.shared.protocol.facts import BackupFacts, Facts
from etcd_component.shared.values.times import format_age, is_ahead
from etcd_component.status.findings.nodes.services import find_unmanaged_services
from etcd_component.status.results import ClusterView, Row, StatusFinding
from etcd_component.text.words import join_words

BACKUP_OLD = FindingType(
    "backup-old",
    Section.DATABASE,
    "A target has had [no backup](../operations/backup.md#when-backups-fail) for two intervals.",
)
BACKUP_UNVERIFIED = FindingType(
    "backup-unverified",
    Section.DATABASE,
    "No backup was verified for two intervals of `verify_every` and a day.",
)
BACKUP_FAILED = FindingType(
    "backup-failed",
    Section.DATABASE,
    "[Backups fail](../operations/backup.md#when-backups-fail). A single failure is a note.",
    severity=Severity.EITHER,
)

_BACKUP = Command("etcd-cluster backup")


def newest_backups(nodes: Iterable[Facts | str], now: float) -> tuple[BackupFacts, ...]:
    """Return the newest backup that any node knows for each target, sorted by target."""
    by_target: dict[str, list[BackupFacts]] = {}
    for facts in nodes:
        for backup in facts.backups if isinstance(facts, Facts) else ():
            by_target.setdefault(backup.target, []).append(backup)
    return tuple(_merge(backups, now) for _, backups in sorted(by_target.items()))


def unseen_voters(rows: Iterable[Row]) -> list[str]:
    """Return the voters whose nodes have not reported their backups, and may have newer ones."""
    voters = (row for row in rows if row.declared and not row.declared.learner)
    return [row.name for row in voters if not (row.facts and row.facts.backups)]


def _merge(backups: list[BackupFacts], now: float) -> BackupFacts:
    def latest(dates: list[int]) -> int:
        """Return the latest date, preferring dates that are not in the future.

        Future dates have their own finding.
        """
        return max((date for date in dates if date and not is_ahead(date, now)), default=max(dates))

    taken = latest([backup.taken for backup in backups])
    # A node still reports its failure after another node has succeeded, so skip older failures.
    failing = [
        backup for backup in backups if backup.error and (backup.failed or backup.taken) >= taken
    ]
    last = max(failing or backups, key=lambda backup: (bool(backup.error), backup.failed))
    return replace(
        backups[0],
        since=max((each.since for each in backups if not is_ahead(each.since, now)), default=0),
        taken=taken,
        verified=latest([backup.verified for backup in backups]),
        error=last.error,
        failed_node=last.failed_node,
        failed=max(backup.failed for backup in backups),
        failures=sum(backup.failures for backup in failing),
    )


def backup_findings(view: ClusterView) -> Iterator[StatusFinding]:
    """Report failing or outdated backup targets, judged by the newest backups on any node."""
    now, unseen = view.observation.agreed_time, unseen_voters(view.rows)
    # Skip backup timers that the stack does not declare. They fail once their etcd user is deleted,
    # and another finding advises removing them.
    nodes = [
        row.facts
        for row in view.rows
        if row.facts and BACKUP.name not in find_unmanaged_services(row)
    ]
    backups = newest_backups(nodes, now)
    return target_findings(backups, now, view.cluster.name, view.serving_voter, unseen)


def target_findings(
    backups: Iterable[BackupFacts],
    now: float,
    cluster: str,
    voter: str = "",
    unseen: Sequence[str] = (),
) -> Iterator[StatusFinding]:
    """Report targets that fail, or whose newest or newest verified backup is too old.

    A target is a backup destination. `voter` is an instance whose node can take a backup. `unseen`
    names the voters whose nodes have not reported their backups, and may have newer ones.
    """
    doubt = f" (those of {join_words(unseen)} are unknown)" if unseen else ""
    none = "is unknown" if unseen else "is missing"
    reported = set()
    for backup in backups:
        reason = _reason(backup)
        look = _target_remedy(backup, cluster)
        if is_overdue(max(backup.taken, backup.since), now, backup.every):
            age = f"is {format_age(now - backup.taken)} old{doubt}" if backup.taken else none
            message = f"the newest backup in target {backup.target} {age}" + reason
            yield StatusFinding(BACKUP_OLD, message, Remedy("{look}", look=look, again=_BACKUP))
        elif is_unverified(max(backup.verified, backup.since), now, backup.verify_every):
            message = (
                f"no recent backup in target {backup.target} was verified by a restore{doubt}"
                + reason
            )
            yield StatusFinding(BACKUP_UNVERIFIED, message, look)
        elif backup.failures and (backup.failed_node, backup.error) not in reported:
            if backup.failed_node:
                # A node's own fault makes the backups to all targets fail, so report it once.
                reported.add((backup.failed_node, backup.error))
            # A single failure is only a note: etcd may have been restarting, and the timer tries
            # again within minutes.
            is_first = backup.failures == 1
            attempts = "backup" if is_first else f"{backup.failures} backups"
            where = "" if backup.failed_node else f" to target {backup.target}"
            # The count covers all nodes and causes, but only the latest error is quoted.
            lead = " " if is_first else ", most recently "
            message = f"the last {attempts}{where} failed" + _reason(backup, lead)
            remedy = Remedy(
                "{look}fix that, then run {again} on {node}",
                node=backup.failed_node or "a node",
                look=look and look + "; ",
                again=Command(f"etcd-node backup --cluster {cluster}", backup.failed_node or voter),
            )
            yield StatusFinding(BACKUP_FAILED, message, remedy, note=is_first)


def _reason(backup: BackupFacts, lead: str = "; the last attempt failed ") -> str:
    """Return the end of a message that quotes the error. `lead` precedes a failed node's name."""
    if not backup.error:
        return ""
    return (f"{lead}on {backup.failed_node}: " if backup.failed_node else ": ") + backup.error


def _target_remedy(backup: BackupFacts, cluster: str) -> Remedy:
    """Return the remedy for a target whose backups fail or are late.

    If the target has an error, the remedy has a step but no text, because the finding already
    quotes that error.
    """
    if backup.error:
        error = change_in_both(lambda words: words.removesuffix("."), backup.error)
        culprit = backup.failed_node or f"target {backup.target}"
        words = f"correct this error of {culprit}: " + error
        return Remedy("", fix=Manual(Action.OTHER, words))
    timer = f"{BACKUP.unit(Paths(cluster))}.timer"
    words = (
        f"find out why target {backup.target} is behind, with `etcd-node backups --cluster"
        f" {cluster}` and `systemctl status {timer}` as root on a node"
    )
    return Remedy("see `etcd-node backups` on a node", look=Manual(Action.LOOK, words))
