"""Advice against the risk that Patroni demotes a primary.

The advice depends on what is possible at the moment. For example, Patroni cannot be paused while
etcd takes no writes.
"""

import json
from collections.abc import Iterable, Iterator, Sequence

from etcd_component.advice.codes import Coded
from etcd_component.advice.database_servers import AFTER_LEADER, PREPARE
from etcd_component.advice.text import Text, parameter
from etcd_component.plan.access.client_commands import name_vip_manager
from etcd_component.plan.observations import PatroniView
from etcd_component.plan.patroni import judge
from etcd_component.plan.patroni.risk import RESUME, Certain, Possible
from etcd_component.plan.types import ClusterPlan, StackPlan
from etcd_component.shared.operations.operations import MAY_RECOVER
from etcd_component.shared.patroni.scope import Scope, ScopesReading, client_prefix
from etcd_component.text.words import join_words, some_of

_MOST_NAMES = 8


class Instructions:
    """The advice for one cluster. Each method returns lines without their last full stop."""

    def __init__(self, stack: StackPlan, plan: ClusterPlan) -> None:
        """Take Patroni's scopes as the checks before the update have read them."""
        self._plan = plan
        self._seen = stack.observed.patroni.get(plan.cluster.name, PatroniView(ScopesReading()))

    def how_to_rule_out(self, risk: Possible, scopes: Sequence[Scope]) -> list[str]:
        """Return the steps that rule a risk out."""
        is_paused = bool(scopes) and all(map(judge.is_paused, scopes))
        if risk.needs_writes and self._seen.write_obstacle and not is_paused:
            return [f"{self._no_pause}. Until that has ended, leave out any edit that can wait"]
        check = risk.check
        if risk.renews_files and (
            subject := name_vip_manager(self._plan, scopes, only_by_hand=True)
        ):
            check += f". {subject} needs its current files too, and a restart, {AFTER_LEADER}"
        if risk.is_local:
            return [check]
        return [check, self._advise_on_patronictl(scopes if risk.needs_writes else ())]

    def remaining_steps(self, risk: Possible, scopes: Sequence[Scope]) -> list[str]:
        """Return what remains to do after an update that has ruled the risk out."""
        if not risk.afterwards:
            return []
        return [risk.afterwards, self._advise_on_patronictl(scopes if risk.needs_writes else ())]

    def ways_around(self, risk: Certain, scopes: Sequence[Scope]) -> list[str]:
        """Return the ways to make a refused edit without a demotion."""
        if risk.locked_out:
            return [risk.safe_way]
        if self._seen.write_obstacle:
            later = f"{self._no_pause}, so first end that without this edit"
            is_open = risk.safe_way and not risk.safe_way_pauses
            return [risk.safe_way, PREPARE, self._no_pause] if is_open else [later]
        after = self._advise_before_resume(risk, scopes)
        pause = Text("run `patronictl pause --wait`, and then this update. {after}", after=after)
        lines = [risk.safe_way or "first " + pause]
        if risk.safe_way and not risk.safe_way_pauses:
            lines.append("Or " + pause)
        return [*lines, self._advise_on_patronictl(scopes)]

    def how_to_pause(
        self, scopes: Sequence[Scope], *alternatives: str, resume: str = RESUME
    ) -> list[str]:
        """Return the steps that take these scopes through an update in a pause."""
        if self._seen.write_obstacle:
            return [f"{self._no_pause}, so first end that without this edit"]
        pause = "first run `patronictl pause --wait`, and then this update. " + resume
        return [pause, *note_late_pause(scopes), *alternatives, self._advise_on_patronictl(scopes)]

    def steps_in_pause(self, risk: Certain, scopes: Sequence[Scope]) -> list[str]:
        """Return the steps that must be taken before the pause ends."""
        return [self._advise_before_resume(risk, scopes), self._advise_on_patronictl(scopes)]

    def steps_without_pause(self, risk: Certain, scopes: Sequence[Scope]) -> list[str]:
        """Return the steps that bring back the primaries that an update is allowed to demote."""
        repair = "After the update, " + risk.repair
        if self._seen.write_obstacle:
            return [Text("{no_pause}. {repair}", no_pause=self._no_pause, repair=repair), PREPARE]
        pause = "If you still can, run `patronictl pause --wait` first"
        return [
            f"{pause}. " + repair + f". {RESUME} if you have paused it",
            self._advise_on_patronictl(scopes),
        ]

    @property
    def _no_pause(self) -> str:
        return f"Patroni cannot be paused or given other times while {self._seen.write_obstacle}"

    def _advise_before_resume(self, risk: Certain, scopes: Sequence[Scope]) -> str:
        steps = Text("After the update, {repair}. {resume}", repair=risk.repair, resume=RESUME)
        if subject := name_vip_manager(self._plan, scopes):
            ttl = min(each.ttl for each in scopes)
            steps += f". {subject} drops the address once Patroni has been cut off for `ttl`"
            steps += f", {ttl} s"
        return steps

    def _advise_on_patronictl(self, scopes: Sequence[Scope]) -> str:
        """Return advice on how to run `patronictl` for all these scopes.

        With Citus, `patronictl` changes one group at a time, so the advice lists the groups.
        """
        prefixes = {each.prefix for each in self._seen.reading.scopes}
        whole = {each.prefix: client_prefix(each.prefix, prefixes) for each in scopes}
        groups = sorted({int(own.split("/")[-2]) for own in whole if whole[own] != own})
        words = PREPARE
        if len({*whole.values()}) > 1:
            words += ". Take the steps in each scope"
        if groups:
            flags = join_words(f"`--group {each}`" for each in groups)
            words += (
                ". With Citus, patronictl pauses, resumes or edits only one group, so run it once"
                f" for each, with {flags}"
            )
        return words


def note_blocked_recovery(plan: ClusterPlan) -> Iterator[str]:
    """Yield a note if the update has a recovery that could run without the refused edit."""
    if recoveries := [
        each.operation.noun for each in plan.operations if each.operation in MAY_RECOVER
    ]:
        yield f"Without this edit, the {join_words(recoveries)} can go ahead"


def note_late_pause(scopes: Sequence[Scope]) -> Iterator[str]:
    """Yield a note on the members that have not taken up their scope's pause."""
    if late := [name for each in scopes if each.is_paused for name in each.unpaused]:
        yield Coded(
            "pause-not-on-all-members",
            "The pause has not reached {names} yet",
            names=some_of(late, _MOST_NAMES),
        )


def name_scopes(scopes: Sequence[Scope]) -> str:
    """Return "scope main", or the same for several scopes."""
    names = some_of((each.name for each in scopes), _MOST_NAMES)
    noun = "scopes" if scopes[1:] else "scope"
    return Coded("scopes-at-risk", "{noun} {names}", noun=noun, names=names)


def setting_to_accept(scopes: Iterable[str], accepted: Sequence[str]) -> str:
    """Return the setting that accepts the demotion in these scopes too."""
    # Quote each name, because YAML would not read a bare `no` or `1.0` as text.
    quoted = (json.dumps(name, ensure_ascii=False) for name in dict.fromkeys((*accepted, *scopes)))
    return parameter("etcd_accept_demotion", tuple(quoted))
