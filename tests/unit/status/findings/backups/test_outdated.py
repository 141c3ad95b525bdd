"""The findings of `etcd-cluster status` about backups."""

import dataclasses
from collections.abc import Sequence

import pytest

from etcd_component.shared.protocol.facts import BackupFacts, Facts
from etcd_component.status.findings.backups.outdated import newest_backups, target_findings

HOUR, DAY = 3600, 86400
NOW = 1_800_000_000
FRESH = BackupFacts("s3", HOUR, DAY, NOW - 30 * DAY, NOW - HOUR, NOW - DAY, "")


def node(*backups: BackupFacts) -> Facts:
    return Facts(owner="o", program="p", stage="joined", backups=backups)


def test_the_newest_backup_of_all_nodes_counts() -> None:
    old = dataclasses.replace(FRESH, taken=NOW - DAY, verified=NOW - HOUR, error="refused")
    other = dataclasses.replace(FRESH, target="nas")
    merged = dataclasses.replace(FRESH, verified=NOW - HOUR, error="refused")
    assert newest_backups([node(old, other), "no answer", node(FRESH), node()], NOW) == (
        other,
        merged,
    )


@pytest.mark.parametrize(
    ("changes", "keys"),
    [
        ({}, []),
        ({"error": "it is full"}, []),
        ({"taken": NOW - 2 * HOUR - 1800}, []),
        ({"taken": NOW - 2 * HOUR - 1801}, ["backup-old"]),
        ({"taken": 0}, ["backup-old"]),
        # Backups were enabled a minute ago.
        ({"taken": 0, "verified": 0, "since": NOW - 60}, []),
        ({"verified": NOW - 3 * DAY}, []),
        ({"verified": NOW - 3 * DAY - 1}, ["backup-unverified"]),
        ({"verified": 0, "verify_every": 0}, []),
    ],
)
def test_an_old_backup_is_a_finding(changes: dict[str, int | str], keys: Sequence[str]) -> None:
    backup = dataclasses.replace(FRESH, **changes)  # type: ignore[arg-type]
    assert [finding.key for finding in target_findings([backup], NOW, "etcd")] == keys


def test_failed_backups_are_a_problem_until_any_node_succeeds():
    def found(*backups):
        merged = newest_backups(map(node, backups), NOW)
        return [(finding.key, finding.note) for finding in target_findings(merged, NOW, "etcd")]

    once = dataclasses.replace(FRESH, error="refused", failed=NOW - 60, failures=1)
    thrice = dataclasses.replace(once, taken=0, failures=3)
    assert found(once, FRESH) == [("backup-failed", True)]
    assert found(once, once) == found(thrice, FRESH) == [("backup-failed", False)]
    assert found(thrice, dataclasses.replace(FRESH, taken=NOW)) == []


def test_a_finding_contains_the_error_of_the_last_backup() -> None:
    backup = dataclasses.replace(FRESH, taken=0, error="the bucket is gone")
    (finding,) = target_findings([backup], NOW, "etcd")
    assert finding.message == "the newest backup in target s3 is missing: the bucket is gone"


def test_a_backup_is_not_called_missing_while_a_voter_was_not_seen():
    backups = [dataclasses.replace(FRESH, taken=taken) for taken in (0, NOW - DAY)]
    none, old = target_findings(backups, NOW, "etcd", unseen=["etcd-1"])
    assert none.message.startswith("the newest backup in target s3 is unknown;")
    assert "old (those of etcd-1 are unknown);" in old.message


def test_a_fault_of_a_node_is_reported_once_and_blames_no_target():
    failed = dataclasses.replace(FRESH, error="full", failed=NOW, failures=2, failed_node="etcd-2")
    both = node(failed, dataclasses.replace(failed, target="nas"))
    (finding,) = target_findings(newest_backups([node(FRESH), both], NOW), NOW, "etcd", "etcd-1")
    assert finding.message.startswith("the last 2 backups failed, most recently on etcd-2: full;")
    fix, again = finding.steps
    assert (fix.words, again.instance) == ("correct this error of etcd-2: full", "etcd-2")
    (old,) = target_findings([dataclasses.replace(failed, taken=0)], NOW, "etcd")
    assert old.message.endswith("is missing; the last attempt failed on etcd-2: full")


@pytest.mark.parametrize(
    ("latest_node", "message"),
    [
        ("etcd-2", "the last 3 backups failed, most recently on etcd-2: refused;"),
        ("", "the last 3 backups to target s3 failed: refused;"),
    ],
)
def test_the_latest_failure_of_all_nodes_is_quoted(latest_node, message):
    first = dataclasses.replace(
        FRESH, error="full", failed=NOW - 9, failures=2, failed_node="etcd-1"
    )
    last = dataclasses.replace(
        first, error="refused", failed=NOW, failures=1, failed_node=latest_node
    )
    (finding,) = target_findings(newest_backups([node(first), node(last)], NOW), NOW, "etcd")
    assert finding.message.startswith(message)
