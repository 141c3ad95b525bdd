"""The etcd versions, timeouts and limits that may make Patroni demote a primary."""

from collections.abc import Iterator, Mapping
from typing import Final

from etcd_component.advice import database_servers
from etcd_component.advice.clients import AUTHENTICATION, FIXED_PATRONI, STRICTER_LOGINS
from etcd_component.advice.codes import Coded
from etcd_component.advice.text import Text
from etcd_component.etcd_api.versions import lists_members_without_login
from etcd_component.plan.patroni import logins
from etcd_component.plan.patroni.risk import RESUME, Certain, Possible, Risk
from etcd_component.plan.types import ClusterPlan, Mode
from etcd_component.shared.patroni import compatibility
from etcd_component.shared.patroni.scope import Scope
from etcd_component.shared.values.parsing import value_in
from etcd_component.text.words import join_words

_UPDATE = (
    f"update Patroni to {FIXED_PATRONI} on each database server;"
    f" {database_servers.advise_activation('restart')}"
)
_SPARE_VOTER: Final = 3
"""The smallest number of voters that keeps a quorum while one of them restarts."""
_LIMITS: Final[Mapping[str, tuple[range, str]]] = {
    # Patroni moves the leader's key to a new lease with a nested transaction, which a limit below 2
    # rejects.
    "max-txn-ops": (range(2), "refuses its transactions"),
    "max-request-bytes": (range(64 * 1024), "refuses its writes"),
    # All clients of etcd's HTTP gateway share one connection, and each Patroni keeps a watch open,
    # so a low limit can run out of streams.
    "max-concurrent-streams": (range(1, 1000), "leaves it no stream"),
    "bcrypt-cost": (range(15, 32), "makes its logins time out"),
}
"""The values of each etcd option that harm Patroni, and their effect as a clause."""


def may_matter(plan: ClusterPlan) -> bool:
    """Return whether an edit of the settings may harm a scope that is healthy now."""
    return bool(_gets_stricter(plan) or _elects_slower(plan) or [*_limit_risks(plan)])


def risks(plan: ClusterPlan, scope: Scope) -> Iterator[Risk]:
    """Yield what the settings and the restarts of the update mean for a scope."""
    yield from _release_risks(plan, scope)
    yield from _limit_risks(plan)
    yield from election_risks(plan, scope)
    yield from _restart_risks(plan, scope)


def election_risks(plan: ClusterPlan, scope: Scope) -> Iterator[Possible]:
    """Yield a risk if a raised election timeout lets an election outlast Patroni's timeouts."""
    settings = plan.cluster.settings
    times = compatibility.Times(scope.ttl, scope.loop_wait, scope.retry_timeout)
    seconds = compatibility.election_seconds(settings.election_timeout)
    needed = compatibility.times_to_outlast(seconds, times)
    unless = " while a replica does not answer" if scope.is_failsafe else ""
    if needed and _elects_slower(plan):
        yield Possible(
            Coded(
                "election-outlasts-retry-timeout",
                "etcd's leader fails{unless}, because with {etcd_election_timeout:{timeout}} an"
                " election can take {seconds} s, and its `retry_timeout` is {retry} s",
                unless=unless,
                timeout=settings.election_timeout,
                seconds=seconds,
                retry=times.tolerated_outage,
            ),
            f"First run `{needed.command}` on a database server, or choose a shorter timeout",
            needs_writes=True,
        )


def _restart_risks(plan: ClusterPlan, scope: Scope) -> Iterator[Possible]:
    restarts_voter = plan.adopting or any(not each.instance.learner for each in plan.restarting)
    is_covered = scope.is_failsafe or scope.has_pause
    if restarts_voter and len(plan.cluster.voters) < _SPARE_VOTER and not is_covered:
        yield Possible(
            Coded(
                "restart-outlasts-retry-timeout",
                "a restart takes longer than its `retry_timeout` of {retry} s, because etcd has no"
                " voter to spare",
                retry=scope.retry_timeout,
            ),
            "Run `patronictl pause --wait` before the update, and `patronictl resume` after it",
            needs_writes=True,
            afterwards="if you have paused it, run `patronictl resume`",
        )


def _release_risks(plan: ClusterPlan, scope: Scope) -> Iterator[Risk]:
    settings, is_new = plan.cluster.settings, _gets_stricter(plan)
    old = [
        each
        for each in scope.servers
        if compatibility.is_too_old(
            each.version, settings.version, requires_login=settings.requires_login
        )
    ]
    if old and (is_new or plan.restarting or plan.adopting):
        releases = join_words(sorted({each.version for each in old}))
        if len(old) < len(scope.servers):
            releases += f" on {join_words(each.name for each in old)}"
        yield Certain(
            Coded(
                "patroni-too-old",
                "Patroni {releases} is too old to renew its lease with etcd {version}",
                releases=releases,
                version=settings.version,
            ),
            _UPDATE,
            # Advise a pause first, because a restart of Patroni otherwise stops PostgreSQL.
            f"first run `patronictl pause --wait`, {_UPDATE}. {RESUME}",
            has_begun=not is_new or _has_begun(plan),
            safe_way_pauses=True,
        )
    elif is_new and not all(each.version for each in scope.servers):
        yield Possible(
            Coded(
                "patroni-may-be-too-old",
                "it is too old for etcd {version}, which its keys do not show",
                version=settings.version,
            ),
            f"On each database server, `patroni --version` must show {FIXED_PATRONI}, and Patroni"
            " must have restarted since that was installed",
        )


def _gets_stricter(plan: ClusterPlan) -> bool:
    """Return whether a member begins to require a login for lease renewals."""
    needs = {each.need for each in plan.client_needs}
    is_strict = not lists_members_without_login(plan.cluster.settings.version)
    return is_strict and bool(needs & {STRICTER_LOGINS, AUTHENTICATION})


def _has_begun(plan: ClusterPlan) -> bool:
    """Return whether an earlier update has begun to require the login on some members.

    This update then finishes or reverts that change.
    """
    if plan.adopting:
        return plan.previous.adoption.has_begun
    if plan.access.turns_on_auth:
        return logins.finishes_edit(plan)
    records = [plan.previous.instance(each.name) for each in plan.staying]
    steps = (step for each in records for step in (each.declared, each.binary, each.rollout))
    return not all(lists_members_without_login(s.version) for s in steps if s and s.version)


def _elects_slower(plan: ClusterPlan) -> bool:
    wanted = plan.cluster.settings.election_timeout
    return any(
        not each.isdecimal() or int(each) < wanted
        for each in _running_values(plan, "election-timeout")
    )


def _limit_risks(plan: ClusterPlan) -> Iterator[Possible]:
    for key, (harmful, effect) in _LIMITS.items():
        value = plan.cluster.settings.options.get(key, -1)
        if value in harmful and _running_values(plan, key) - {str(value)}:
            yield Possible(
                Coded(
                    "option-limits-patroni",
                    "`{key}: {value}` {effect}",
                    key=key,
                    value=value,
                    effect=effect,
                ),
                Text(
                    "Delete that from {etcd_options}, or try it during a pause, and read {log}",
                    log=database_servers.LOG,
                ),
                needs_writes=True,
            )


def _running_values(plan: ClusterPlan, key: str) -> set[str]:
    """Return the values that the restarting members have for a key. An unknown one is empty."""
    if plan.mode is not Mode.UPDATE:
        return {""}
    records = (plan.previous.instance(each.name) for each in plan.restarting)
    return {"" if each.has_other_files else value_in(each.etcd_config, key) for each in records}
