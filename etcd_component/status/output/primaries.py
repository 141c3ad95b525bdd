"""Pure functions that say what an update has done to PostgreSQL, and what a destroy would do."""

import math
import time
from collections.abc import Collection, Sequence

from etcd_component.advice.clients import PATRONI
from etcd_component.advice.codes import Coded
from etcd_component.advice.database_servers import IF_CUT_OFF, RESUME_BY_STATUS
from etcd_component.advice.text import Text, join
from etcd_component.plan.patroni import judge
from etcd_component.plan.types import ClusterPlan, MemberAction
from etcd_component.shared.patroni.discovery import discovery_seconds
from etcd_component.shared.patroni.scope import Scope, ScopesReading
from etcd_component.text.words import join_words, some_of

MOST_SCOPES = 8
"""The number of scopes that a message names. Further scopes are only counted."""
_ADVICE = Text("Run {etcd-cluster:status}.")
_SAME, _SAME_PRIMARY = "the same primary and timeline as before", "the same primary as before"
_BY_KEYS = "a primary, according to Patroni's keys"
_PROMOTED = "promoted"
"""A leader's role during the cycle after its promotion. Its key still has the previous timeline."""


def compare_primaries(
    cluster: str, before: ScopesReading, after: ScopesReading, stopped: Collection[str] | None
) -> tuple[str, bool]:
    """Compare the scopes before and after an update; return a text and whether it warns.

    `stopped` holds the prefixes of the scopes whose leader has stopped renewing its key. It is None
    if the update did not wait for renewals, and the age of the lease is then used instead.
    """
    if not after.is_current:
        return describe_unproven(cluster, after.error or "etcd has no quorum"), True
    troubles, changes, news, same = [], [], [], dict.fromkeys((_SAME, _SAME_PRIMARY, _BY_KEYS), 0)
    for old in (each for each in before.scopes if each.servers):
        new = after.scope(old.prefix) or Scope(old.prefix)
        if before.is_stale and not new.leading:
            troubles.append(f"PostgreSQL cluster {old.name} has no leader.")
        elif trouble := _describe_trouble(old, new, stopped):
            troubles.append(f"PostgreSQL cluster {old.name} " + trouble + ".")
        elif before.is_stale:
            unknown = "which one it had before is unknown"
            news.append(f"PostgreSQL cluster {old.name} has the primary {new.leader}; {unknown}.")
        elif not old.leading:
            news.append(f"PostgreSQL cluster {old.name} has a primary again, {new.leader}.")
        elif change := describe_change(old, new):
            changes.append(f"PostgreSQL cluster {old.name} {change}.")
        elif stopped is None:
            same[_BY_KEYS] += 1
        else:
            same[_SAME if _timeline(old) and _timeline(new) else _SAME_PRIMARY] += 1
    # Warn about each change, because the keys do not distinguish a manual switchover from a
    # failover that the update caused.
    troubles += changes
    lines = [*troubles, *news][:MOST_SCOPES]
    if more := len(troubles) + len(news) - len(lines):
        lines.append(f"{_clusters_have(more)} a change or a problem, too.")
    lines += (f"{_clusters_have(count)} {what}." for what, count in same.items() if count)
    if before.skipped:
        lines.append(f"Other PostgreSQL clusters may exist: {before.doubt}.")
    if troubles:
        lines.append(_ADVICE)
    return f"Cluster {cluster}: " + join("\n  ", lines), bool(troubles)


def find_lost_primaries(
    before: ScopesReading,
    after: ScopesReading,
    stopped: Collection[str] | None,
    accepted: Collection[str],
) -> list[str]:
    """Return the names of the scopes that had a primary, and have lost or changed it since.

    `stopped` is as for `compare_primaries`, and `accepted` is `etcd_accept_demotion`. A leader that
    was already silent before counts as no primary, although its key has not expired yet. So a loss
    fails only one update.
    """
    if before.is_stale or after.error:
        return []
    return [
        old.name
        for old in judge.protected(before.scopes, accepted)
        if has_primary(old) and not _has_stopped(old, None)
        if _has_lost_primary(old, after, stopped)
    ]


def _has_lost_primary(old: Scope, after: ScopesReading, stopped: Collection[str] | None) -> bool:
    new = after.scope(old.prefix) or Scope(old.prefix)
    # Without a quorum, no leader can renew its key.
    if after.is_stale or not new.leading or _has_stopped(new, stopped):
        # A paused Patroni keeps its primary without etcd, if it saw the pause before it lost etcd.
        leader = new.leading or old.leading
        is_paused = bool(leader and leader.is_paused) and new.is_paused is not False
        return not (is_paused and new.leader in {"", old.leader})
    if new.is_standby and old.is_standby and old.leader == new.leader:
        return not has_primary(new)  # Its timeline follows the cluster from which it replicates.
    return not has_primary(new) or bool(describe_change(old, new))


def find_doubtful(before: ScopesReading, after: ScopesReading) -> set[str]:
    """Return the names of the scopes whose keys show no loss or change of the primary.

    If `find_lost_primaries` names such a scope, a renewal is missing, and its primary may be slow.
    """
    pairs = ((old, after.scope(old.prefix) or Scope(old.prefix)) for old in before.scopes)
    return {
        old.name
        for old, new in pairs
        if after.is_stale or (has_primary(new) and not describe_change(old, new))
    }


def describe_failure(lost: Sequence[str], doubtful: Sequence[str] = ()) -> str:
    """Return the error of an update during which scopes have, or may have, lost their primary."""
    facts = []
    if lost:
        facts.append(
            f"PostgreSQL has lost or changed its primary during this update, in {_scopes(lost)}."
            " A switchover by hand looks the same."
        )
    if doubtful:
        facts.append(
            f"PostgreSQL may have lost its primary during this update, in {_scopes(doubtful)}:"
            " Patroni was not seen to renew the leader's key."
        )
    return Coded(
        "primary-not-kept",
        "{facts} The edit itself is applied, so the next update passes. Fix: run"
        " {etcd-cluster:status}, and follow its advice",
        facts=" ".join(facts),
    )


def _scopes(names: Sequence[str]) -> str:
    return f"the {'scopes' if names[1:] else 'scope'} {some_of(names, MOST_SCOPES)}"


def describe_unproven(cluster: str, reason: str) -> str:
    """Return the closing message of an update that could not check PostgreSQL's primary."""
    return Text(
        "Cluster {cluster}: the update could not tell whether PostgreSQL has kept its primary:"
        " {reason}. {advice}",
        cluster=cluster,
        reason=reason,
        advice=_ADVICE,
    )


def advise_on_new_voters(
    plan: ClusterPlan, before: ScopesReading, joined: float, now: float
) -> str:
    """Return a warning to keep the other members up until Patroni knows the new voters.

    The result is empty if no voter has joined, or if Patroni knows the new voters by now. `joined`
    is the time by which they had joined. `joined` and `now` are Unix times on this machine.
    """
    new = [each.name for each in plan.members_to(MemberAction.JOIN) if not each.instance.learner]
    seconds = max((discovery_seconds(each) for each in before.scopes if each.servers), default=0)
    if not new or joined + seconds <= now:
        return ""
    moment = time.strftime("%H:%M:%S UTC", time.gmtime(joined + seconds))
    return (
        f"Keep the other members running until {moment} ({math.ceil(joined + seconds - now)} s"
        f" from now). Patroni may not know {join_words(new)} before then."
    )


def describe_unchecked(plan: ClusterPlan, before: ScopesReading) -> str:
    """Return the closing message of an update that saw no Patroni member but may affect one."""
    is_declared = any(each.kind == PATRONI for each in plan.cluster.settings.clients)
    may_end_outage = before.doubt and plan.previous.is_formed
    if not (may_end_outage and (is_declared or before.scopes or before.skipped)):
        return ""
    return Text(
        "Cluster {name}: run {etcd-cluster:status} to see whether PostgreSQL has a primary. This"
        " update has not checked that.",
        name=plan.cluster.name,
    )


def advise_on_lost_endpoints(plan: ClusterPlan) -> str:
    """Return the advice for a Patroni that may know no member of a restored cluster; else empty.

    A restore does not wait until Patroni has discovered a surviving member.
    """
    if plan.restore and plan.lost:
        return f"{IF_CUT_OFF}: it may know only the lost members."
    return ""


def has_primary(scope: Scope) -> bool:
    """Return whether the leader runs as the primary, or as the leader of a standby cluster."""
    leader = scope.leading
    if leader is None:
        return False
    return leader.is_running and (leader.is_primary or leader.role == "standby_leader")


def _has_stopped(scope: Scope, stopped: Collection[str] | None) -> bool:
    """Return whether the leader no longer renews its key."""
    if stopped is None:
        return bool(scope.leading and scope.is_silent(scope.leading))
    return scope.prefix in stopped


def _describe_trouble(old: Scope, new: Scope, stopped: Collection[str] | None) -> str:
    has_stopped = _has_stopped(new, stopped)
    when = "in time" if stopped is None else "since the last change, so the update could not tell"
    # Treat the scope as paused only if its leader has seen the pause too. A leader that lost etcd
    # before the pause still demotes its PostgreSQL.
    leader = new.leading or old.leading
    if new.has_pause and leader and leader.is_paused and (has_stopped or not new.leading):
        cause = f"is paused, and {leader.name} no longer renews the leader's key; "
        return cause + RESUME_BY_STATUS
    if not new.leading:
        return f"has lost its leader {old.leader}" if old.leading else "still has no leader"
    if not has_primary(new):
        return f"has the leader {new.leader}, which is no running primary"
    if not has_stopped:
        return ""
    silence = f"{new.leader} has not renewed the leader's key"
    if old.leading and (change := describe_change(old, new)):
        return f"{change}, and {silence}"
    return f"may have lost its primary: {silence} {when}"


def describe_change(old: Scope, new: Scope) -> str:
    """Describe a new primary, timeline or database, and name the primary; empty if unchanged."""
    if old.system_id and new.system_id not in {"", old.system_id}:
        return f"was initialized again, with the primary {new.leader}"
    was, now = _timeline(old), _timeline(new)
    timelines = f"from timeline {was} to {now}" if was and now and was != now else ""
    if old.leader != new.leader:
        change = f"has changed its primary from {old.leader} to {new.leader}"
        return f"{change}, and went {timelines}" if timelines else change
    if _is_just_promoted(new) and not _is_just_promoted(old):
        return f"has the same primary, {new.leader}, but had to promote it again"
    return timelines and f"has the same primary, {new.leader}, but went {timelines}"


def _is_just_promoted(scope: Scope) -> bool:
    return scope.leading is not None and scope.leading.role == _PROMOTED


def _timeline(scope: Scope) -> int:
    """Return the leader's timeline; 0 if it is unknown."""
    return scope.leading.timeline if scope.leading and not _is_just_promoted(scope) else 0


def _clusters_have(count: int) -> str:
    return f"{count} PostgreSQL {'cluster has' if count == 1 else 'clusters have'}"


def describe_planned_destroy(cluster: str, reading: ScopesReading) -> str:
    """Describe what destroying a cluster would do to PostgreSQL; empty if no Patroni uses it."""
    names = live_names(reading.scopes)
    if not names:
        return (
            reading.doubt and f"whether Patroni uses cluster {cluster} is unknown: {reading.doubt}"
        )
    if not reading.is_current:
        names += ", to judge by keys that may be outdated"
    elif reading.skipped:
        names += f", and perhaps others: {reading.doubt}"
    return (
        f"cluster {cluster} serves {names}. Without etcd, Patroni cannot fail over, and demotes its"
        " primary unless it is paused or in failsafe mode"
    )


def describe_finished_destroy(cluster: str, reading: ScopesReading) -> str:
    """Describe what becomes of PostgreSQL after a destroy; empty if no Patroni used the cluster."""
    live = [each for each in reading.scopes if each.is_live]
    fates: dict[str, list[str]] = {}
    for each in live:
        fates.setdefault(_describe_fate(each), []).append(each.name)
    lines = [
        f"{'Each of the PostgreSQL clusters' if names[1:] else 'PostgreSQL cluster'}"
        f" {some_of(names, MOST_SCOPES)} {fate}."
        for fate, names in fates.items()
    ]
    if reading.doubt:
        lines.append(f"Any Patroni that was not seen loses its primary ({reading.doubt}).")
    advice = "To bring it back, see `etcd-cluster help destroy/the-final-snapshot`."
    return "\n  ".join([f"cluster {cluster} is gone.", *lines, advice]) if lines else ""


def _describe_fate(scope: Scope) -> str:
    if scope.stays_paused:
        return "keeps its primary only while it stays paused, and cannot fail over"
    if scope.is_failsafe:
        return "is in failsafe mode, and loses its primary as soon as one member does not answer"
    return "loses its primary, and takes no writes until Patroni has an etcd again"


def live_names(scopes: Sequence[Scope]) -> str:
    """Return a phrase such as "the running PostgreSQL cluster a"; empty if no scope is live."""
    names = [each.name for each in scopes if each.is_live]
    noun = "clusters" if names[1:] else "cluster"
    return f"the running PostgreSQL {noun} {some_of(names, MOST_SCOPES)}" if names else ""
