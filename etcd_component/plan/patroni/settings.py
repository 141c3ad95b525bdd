"""The etcd versions, timeouts and limits that may make Patroni demote a primary."""

from collections.abc import Callable, Iterator, Mapping
from enum import Enum, auto
from typing import Final

from etcd_component.advice import database_servers
from etcd_component.advice.clients import AUTHENTICATION, FIXED_PATRONI, STRICTER_LOGINS
from etcd_component.advice.codes import Coded
from etcd_component.advice.text import Text
from etcd_component.etcd_api.versions import lists_members_without_login
from etcd_component.plan.observations import PatroniView
from etcd_component.plan.patroni import logins
from etcd_component.plan.patroni.risk import RESUME, Certain, Possible, Risk
from etcd_component.plan.types import ClusterPlan, Mode
from etcd_component.shared.patroni import compatibility
from etcd_component.shared.patroni.scope import Scope, ScopesReading
from etcd_component.shared.values.parsing import value_in
from etcd_component.text.words import join_words

_UPDATE = (
    f"update Patroni to {FIXED_PATRONI} on each database server;"
    f" {database_servers.advise_activation('restart')}"
)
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
_DEFAULT_TIMEOUT: Final = 1000
"""etcd's own election timeout in milliseconds, which an adopted member may run with."""


class _Change(Enum):
    """How a member gets the declared value of a setting."""

    NEW = auto()
    PENDING = auto()
    """An interrupted update has installed the value, and the member may still run without it."""


def may_matter(plan: ClusterPlan) -> bool:
    """Return whether an edit of the settings may harm a scope that is healthy now."""
    seen = PatroniView(ScopesReading())
    limits = any(not each.has_begun for each in _limit_risks(plan, seen))
    return _gets_stricter(plan) or _compare_timeout(plan, seen) is _Change.NEW or limits


def risks(plan: ClusterPlan, seen: PatroniView, scope: Scope) -> Iterator[Risk]:
    """Yield what the release and the settings of the update mean for a scope."""
    yield from _release_risks(plan, scope)
    yield from _limit_risks(plan, seen)
    yield from election_risks(plan, seen, scope)


def has_new_risk(plan: ClusterPlan, seen: PatroniView, scope: Scope) -> bool:
    """Return whether this edit, and not an earlier one, sets a value that cuts a scope off."""
    found = (*_limit_risks(plan, seen), *election_risks(plan, seen, scope))
    return any(not each.has_begun for each in found)


def election_risks(plan: ClusterPlan, seen: PatroniView, scope: Scope) -> Iterator[Certain]:
    """Yield a risk if a raised election timeout lets an election outlast Patroni's timeouts."""
    settings = plan.cluster.settings
    times = compatibility.Times(scope.ttl, scope.loop_wait, scope.retry_timeout)
    seconds = compatibility.election_seconds(settings.election_timeout)
    needed = compatibility.times_to_outlast(seconds, times)
    if needed and (change := _compare_timeout(plan, seen)):
        repair = f"run `{needed.command}` on a database server"
        yield Certain(
            Coded(
                "election-outlasts-retry-timeout",
                "its `retry_timeout` is {retry} s, and with {etcd_election_timeout:{timeout}} an"
                " election in etcd can take {seconds} s",
                timeout=settings.election_timeout,
                seconds=seconds,
                retry=times.tolerated_outage,
            ),
            repair,
            f"choose a shorter timeout, or first {repair}",
            has_begun=change is _Change.PENDING,
            safe_way_pauses=True,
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


def _compare_timeout(plan: ClusterPlan, seen: PatroniView) -> _Change | None:
    wanted = plan.cluster.settings.election_timeout

    def is_shorter(value: str) -> bool:
        return (int(value) if value.isdecimal() else _DEFAULT_TIMEOUT) < wanted

    return _compare(plan, seen, "election-timeout", is_shorter)


def _limit_risks(plan: ClusterPlan, seen: PatroniView) -> Iterator[Certain]:
    for key, (harmful, effect) in _LIMITS.items():
        value = plan.cluster.settings.options.get(key, -1)
        if value in harmful and (change := _compare(plan, seen, key, str(value).__ne__)):
            delete = Text("delete `{key}` from {etcd_options}", key=key)
            yield Certain(
                Coded(
                    "option-limits-patroni",
                    "`{key}: {value}` {effect}",
                    key=key,
                    value=value,
                    effect=effect,
                ),
                Text(
                    "read {log}, and if Patroni has errors, {delete} and run {pulumi:up}",
                    log=database_servers.LOG,
                    delete=delete,
                ),
                delete,
                has_begun=change is _Change.PENDING,
            )


def _compare(
    plan: ClusterPlan, seen: PatroniView, key: str, is_milder: Callable[[str], bool]
) -> _Change | None:
    """Return whether a member gets a harsher value for a key; None if none does.

    `is_milder` gets a member's present value, which is empty if the key is not set.
    """
    if plan.mode is Mode.CREATE:
        return _Change.NEW
    records = [plan.previous.instance(each.name) for each in plan.staying]
    present = [value_in(each.etcd_config, key) for each in records if each.etcd_config]
    if any(map(is_milder, [*present, *(each.get(key, "") for each in seen.adopted_settings)])):
        return _Change.NEW
    is_unknown = any(each.has_other_files or not each.etcd_config for each in records)
    return _Change.PENDING if is_unknown else None
