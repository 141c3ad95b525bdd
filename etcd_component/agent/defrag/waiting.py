"""Waiting until the local member may be defragmented; `shared/space/defrag.py` has the rules.

The member needs a healthy cluster (it passes the gate), and the cluster-wide lock that lets only
one member pause at a time (the turn).
"""

from __future__ import annotations

import time
from dataclasses import replace
from typing import TYPE_CHECKING

from etcd_component.advice.remedy import DEFRAG, UP, Edit, Remedy
from etcd_component.advice.text import Text
from etcd_component.agent.etcd import observe
from etcd_component.agent.etcd.leadership import transfer_leadership
from etcd_component.agent.member.turns import gate
from etcd_component.agent.member.turns.restart_lock import Occupied
from etcd_component.etcd_api.errors import ApiError
from etcd_component.shared.io.output import Refusal, doing, say
from etcd_component.shared.members.gate import decide as decide_gate
from etcd_component.shared.observation.member import ObservedMember
from etcd_component.shared.operations.operations import Operation
from etcd_component.shared.operations.verdict import RefuseVerdict
from etcd_component.shared.space import defrag as decide

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from etcd_component.agent.etcd.session import Session
    from etcd_component.agent.member.turns.restart_lock import Turn
    from etcd_component.agent.runtime.instance import Instance
    from etcd_component.etcd_api.members import Member

FIX = Remedy(
    "Fix that and run {defrag}. For a machine that will not come back, first set {lost} on its"
    " {host} and run {up}",
    defrag=DEFRAG,
    lost=Edit("etcd_lost", True),
    up=UP,
)


class Postponed(Refusal):
    """The cluster is busy with something that ends by itself."""


class _NotNow(Exception):
    """The member cannot be defragmented yet, and the wait goes on. The text is the reason."""

    def __init__(self, reason: str, *, is_busy: bool = False) -> None:
        super().__init__(reason)
        self.is_busy = is_busy


def _assume_down(voter: Member) -> ObservedMember:
    return replace(ObservedMember.from_entry(voter), error="it was down a moment ago")


class Waiting:
    """One member's wait to be defragmented: first at the health gate, and then for its turn."""

    def __init__(
        self, instance: Instance, session: Session, own: Member, check: Callable[[], None]
    ) -> None:
        """Prepare the wait. `check` runs before each attempt, and raises Postponed to give up."""
        self._instance, self._session, self._client = instance, session, session.client
        self._own, self._check = own, check
        self._candidates: set[int] = set()
        self.down: set[int] = set()
        """The IDs of the voters that have not answered in the current attempt.

        They are not queried again during that attempt, so their timeout delays it only once.
        """
        self._begun = time.monotonic()

    def await_gate(self, patience: float) -> None:
        """Wait until the cluster is healthy and idle; see `await_turn`."""
        self._repeat(self._pass_gate, patience)

    def await_turn(self, patience: float, turn: Turn) -> None:
        """Wait until the member has the turn and may start at once. A leader hands over first.

        Raises Postponed if other members are busy for `patience` seconds, Refusal if the gate stays
        closed.
        """
        try:
            self._repeat(lambda: self._take_turn(turn), patience)
        except Occupied as occupied:
            raise Postponed(str(occupied)) from None

    def _repeat(self, attempt: Callable[[], object], patience: float) -> None:
        name, closed, told = self._instance.name, 0.0, ""
        doing("checking the other members")
        self._begun = time.monotonic()
        while True:
            self._check()
            self.down = set()
            try:
                attempt()
            except _NotNow as obstacle:
                reason, is_busy = str(obstacle), obstacle.is_busy
            except ApiError as error:
                reason, is_busy = str(error), False
            else:
                return
            now = time.monotonic()
            closed = 0 if is_busy else closed or now
            if is_busy and now - self._begun > patience:
                raise Postponed(
                    Text(
                        "{name} is not defragmented now: {reason}. Run this again later",
                        name=name,
                        reason=reason,
                    )
                )
            if closed and now - closed > self._session.waits.gate:
                raise Refusal(
                    Text(
                        "{name} is not defragmented: {reason}. {fix}",
                        name=name,
                        reason=reason,
                        fix=FIX,
                    )
                )
            if is_busy and reason != told:
                say(f"{name}: waiting, because " + reason)
                told = reason
            time.sleep(1)

    def _observe(self, members: Sequence[Member]) -> list[ObservedMember]:
        """Observe the members. Raises _NotNow unless enough voters answer and all are idle."""
        # Query other learners only at the beginning of the wait. A learner that hangs must not keep
        # the voters from being defragmented.
        heeds_learners = time.monotonic() - self._begun < self._session.waits.gate / 2
        asked = [each for each in members if each.is_voter or each.id == self._own.id]
        asked = [
            each for each in (members if heeds_learners else asked) if each.id not in self.down
        ]
        seen = observe.metrics_of_all(self._client, asked)
        seen += [_assume_down(each) for each in members if each.id in self.down]
        self.down = {each.id for each in seen if each.is_voter and each.error} - {self._own.id}
        if reason := decide.describe_busy_member(seen):
            raise _NotNow(reason, is_busy=True)
        if decide.objection(seen):
            raise _NotNow(decide.describe_absent_voter(seen))
        return seen

    def _pass_gate(self) -> tuple[Sequence[Member], list[ObservedMember]]:
        """Pass the gate, and return the members and their activity. Raises _NotNow, ApiError."""
        members = self._client.members(self._instance.peer_url)
        seen = self._observe(members)
        verdict = decide_gate(
            gate.observe_members(self._instance, self._session, self.down), Operation.DEFRAG
        )
        if isinstance(verdict, RefuseVerdict):
            raise _NotNow(verdict.reason)
        self._candidates = {each.id for each in verdict.candidates}
        return members, seen

    def _take_turn(self, turn: Turn) -> None:
        """Take the turn and prepare the member. On _NotNow or ApiError, release it and re-raise."""
        turn.take()
        try:
            self._prepare(turn)
        except (_NotNow, ApiError):
            turn.release()
            raise

    def _prepare(self, turn: Turn) -> None:
        self._check()
        members, seen = self._pass_gate()
        if not turn.is_held:
            raise _NotNow("no majority of the voters has confirmed its restart lock")
        if len(members) == 1:
            return
        self._transfer_leadership(seen)
        if self._choose_next_leader(self._observe(members)):
            raise _NotNow("it has become the leader", is_busy=True)

    def _transfer_leadership(self, seen: Sequence[ObservedMember]) -> None:
        if heir := self._choose_next_leader(seen):
            transfer_leadership(self._session, self._own.client_url, heir.id)
            say(f"{self._instance.name}: {heir.name} took over as leader")

    def _choose_next_leader(self, seen: Sequence[ObservedMember]) -> ObservedMember | None:
        """Return the member that must take over as leader from this one, if any."""
        leads = any(each.is_leader and each.id == self._own.id for each in seen)
        return decide.choose_successor(seen, self._candidates) if leads else None
