"""Findings on what a fault of etcd means for PostgreSQL. The findings on etcd give the fix."""

from collections.abc import Iterator

from etcd_component.advice.clients import VIP_MANAGER
from etcd_component.advice.remedy import Action, by_hand
from etcd_component.shared.diagnosis.finding_type import FindingType, Section, Trait, Urgency
from etcd_component.shared.patroni.scope import Scope
from etcd_component.status.findings.postgres.view import PostgresView
from etcd_component.status.results import StatusFinding
from etcd_component.text.words import join_words

DEMOTED = FindingType(
    "quorum-demoted",
    Section.POSTGRES,
    "etcd has no quorum. By the last known keys, nothing keeps the scope's primary.",
    traits=Trait.OUTAGE,
    urgency=Urgency.OUTAGE,
)
KEPT_BY_FAILSAFE = FindingType(
    "quorum-failsafe",
    Section.POSTGRES,
    "etcd has no quorum. If the failsafe mode is still on, it keeps the primary while all its"
    " members answer, but vip-manager 5.0 drops the virtual IP.",
)
KEPT_BY_PAUSE = FindingType(
    "quorum-paused",
    Section.POSTGRES,
    "etcd has no quorum. If the pause still holds, it keeps the primary.",
)
NO_WRITES = FindingType(
    "scopes-read-only",
    Section.POSTGRES,
    "Under the alarm NOSPACE, Patroni can renew a lease, but can neither get one nor write a key.",
    urgency=Urgency.ALARM,
)
SPLIT = FindingType(
    "scope-split",
    Section.POSTGRES,
    "etcd has a split brain or a second cluster, so the scope may have two primaries.",
    urgency=Urgency.SPLIT_BRAIN,
)


def fault_findings(scope: Scope, view: PostgresView) -> Iterator[StatusFinding]:
    """Report what a split brain or a lost quorum means for a scope."""
    yield _split_finding(scope, view) if view.is_split else _quorum_finding(scope, view)


def _quorum_finding(scope: Scope, view: PostgresView) -> StatusFinding:
    """Describe what Patroni does without a quorum, judging by the scope's last known keys.

    The finding names no primary, because the etcd member that supplied the keys may have missed a
    failover.
    """
    when = "without a quorum" if view.is_quorum_lost else "if it cannot reach etcd either"
    leader = scope.leading
    if leader.is_paused if leader else scope.has_pause:
        kind, effect = KEPT_BY_PAUSE, "leaves PostgreSQL as it is, if the scope is still paused"
    elif not scope.leader:
        kind, effect = DEMOTED, "cannot elect a leader, and the last known keys have none"
    elif scope.is_standby:
        kind, effect = DEMOTED, "cannot replace the leader of what was last a standby cluster"
    elif scope.is_failsafe:
        kind = KEPT_BY_FAILSAFE
        effect = (
            "keeps its primary if the failsafe mode is still on, but only while all members of"
            " the scope answer it. No failover is possible, so stop or restart none of them"
        )
    else:
        kind = DEMOTED
        effect = (
            f"demotes its primary within {scope.ttl} s, and PostgreSQL takes no writes, unless the"
            " last known keys have missed a pause or the failsafe mode. Promote no server by hand:"
            " Patroni elects a leader once etcd is back"
        )
    if kind is not DEMOTED:
        effect += f". {_describe_virtual_ip(view)}"
    check = "`select pg_is_in_recovery()` on each server shows the primary: only that one says f"
    return StatusFinding(kind, f"{when}, Patroni {effect}. {check}", member=scope.name)


def _describe_virtual_ip(view: PostgresView) -> str:
    if VIP_MANAGER in view.etcd.cluster.client_kinds:
        return "vip-manager 5.0 drops the virtual IP all the same, so use the primary's own address"
    # Warn even if no vip-manager is declared, because one may share Patroni's login, as on Pigsty.
    return "A virtual IP that depends on etcd may be gone all the same"


def alarm_findings(view: PostgresView) -> Iterator[StatusFinding]:
    """Report that the alarm NOSPACE keeps Patroni from writing its keys."""
    if view.is_full and view.reading.scopes:
        yield StatusFinding(
            NO_WRITES,
            "under the alarm NOSPACE a primary keeps its lease, but no failover is possible, and"
            " the keys may be outdated. Restart no Patroni until the alarm is disarmed",
        )


def _split_finding(scope: Scope, view: PostgresView) -> StatusFinding:
    """Name the leader that each side of a split brain has for a scope."""
    members: dict[str, list[str]] = {}
    for member in view.etcd.cluster.members:
        reading = view.observation.status.readings.get(member.client_url)
        if reading and not reading.error:
            seen = reading.scope(scope.prefix)
            leader = seen.leader if seen and seen.is_live else ""
            leader = "unknown" if reading.is_stale else leader or "none"
            members.setdefault(leader, []).append(member.name)
    leaders = ", ".join(f"{leader} on {join_words(names)}" for leader, names in members.items())
    problem = "each side of etcd has its own keys, so it may have two primaries"
    check = f"on each server of {scope.name}, run `select pg_is_in_recovery()`: only one may say f"
    problem += f" (its leader: {leaders})" if leaders else ""
    return StatusFinding(SPLIT, problem, by_hand(Action.REFER, check), scope.name)
