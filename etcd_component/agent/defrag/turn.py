"""Waiting until the local member may be defragmented; `decide.defrag` has the rules."""

from __future__ import annotations

import calendar
import time
from email.utils import parsedate
from typing import TYPE_CHECKING

from etcd_component.advice.remedy import DEFRAG, UP, Edit
from etcd_component.advice.text import Text
from etcd_component.agent.decide import defrag as decide
from etcd_component.agent.decide.gate import decide as decide_gate
from etcd_component.agent.decide.operations import Operation
from etcd_component.agent.decide.verdict import Refuse
from etcd_component.agent.etcd.client import SHORT
from etcd_component.agent.etcd.leadership import hand_over
from etcd_component.agent.member import activity, gate
from etcd_component.agent.system.output import Refusal, doing, say
from etcd_component.agent.system.waits import attempts
from etcd_component.etcd_api.errors import ApiError, UnexpectedAnswer

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Sequence

    from etcd_component.agent.decide.defrag import Activity
    from etcd_component.agent.etcd.client import Client
    from etcd_component.agent.etcd.session import Session
    from etcd_component.agent.runtime.instance import Instance
    from etcd_component.etcd_api.members import Member

FIX = Text(
    "Fix that and run {defrag}. For a machine that will not come back, first set {lost} on its"
    " {host} and run {up}",
    defrag=DEFRAG,
    lost=Edit("etcd_lost", True),
    up=UP,
)
_LEAD = 2
"""Seconds before its turn in which a member passes the gate and hands over."""


class Postponed(Refusal):
    """The cluster is busy with something that ends by itself."""


class _NotNow(Exception):
    """The text is the reason, which may pass."""

    def __init__(self, reason: str, *, is_busy: bool = False) -> None:
        super().__init__(reason)
        self.is_busy = is_busy


def clock_of(client: Client, member: Member) -> int:
    """A member's clock, in whole seconds since 1970. Raises ApiError."""
    _, date = client.connection(member.client_url).get_with_header("/version", "Date", SHORT)
    if (parsed := parsedate(date)) is None:
        raise UnexpectedAnswer("an answer without a date")
    return calendar.timegm(parsed)


def common_clock(client: Client, members: Sequence[Member], down: Collection[int]) -> int:
    """The clock of the voter with the lowest ID that is not `down`. Raises ApiError.

    No election changes that voter. If two members disagree on whether it is down, they may start
    together; but each has seen a quorum without it, so it makes up for the second one.
    """
    present = (each for each in members if each.id not in down)
    return clock_of(client, min(present, key=lambda each: (each.is_learner, each.id)))


def _unasked(voter: Member) -> decide.Activity:
    return decide.Activity(voter.label, voter.id, error="it was down a moment ago")


class Turn:
    """The way of one member through the gate to its turn."""

    def __init__(
        self, instance: Instance, session: Session, own: Member, check: Callable[[], None]
    ) -> None:
        """`check` is called before each attempt, and raises Postponed to give up."""
        self._instance, self._session, self._client = instance, session, session.client
        self._own, self._check = own, check
        self._candidates: set[int] = set()
        self.down: set[int] = set()
        """The IDs of the voters that do not answer. An attempt waits for their timeout once."""
        self._begun = time.monotonic()

    def await_gate(self, patience: float) -> None:
        """Wait until the cluster is healthy and idle; see `await_turn`."""
        self._repeat(self._pass_gate, patience)

    def await_turn(self, patience: float, reservation: decide.Reservation) -> None:
        """Return at a moment when the member may start at once. A leader has handed over.

        Raises Postponed if other members are busy for `patience` seconds, Refusal if the gate stays
        closed.
        """
        self._repeat(lambda: self._take_turn(reservation), patience)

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

    def _look(self, members: Sequence[Member]) -> list[Activity]:
        """Raises _NotNow unless enough voters answer, and all members are idle."""
        # A learner that hangs must not keep the voters from their cure.
        heeds_learners = time.monotonic() - self._begun < self._session.waits.gate / 2
        asked = [each for each in members if each.is_voter or each.id == self._own.id]
        asked = [
            each for each in (members if heeds_learners else asked) if each.id not in self.down
        ]
        seen = activity.of_all(self._client, asked)
        seen += [_unasked(each) for each in members if each.id in self.down]
        self.down = {each.id for each in seen if each.is_voter and each.error} - {self._own.id}
        if reason := decide.busy(seen):
            raise _NotNow(reason, is_busy=True)
        if decide.objection(seen):
            raise _NotNow(decide.absent(seen))
        return seen

    def _pass_gate(self) -> tuple[Sequence[Member], list[Activity]]:
        """The members and their activity. Raises _NotNow, ApiError."""
        members = self._client.members(self._instance.peer_url)
        seen = self._look(members)
        verdict = decide_gate(
            gate.observe(self._instance, self._session, self.down), Operation.DEFRAG
        )
        if isinstance(verdict, Refuse):
            raise _NotNow(verdict.reason)
        self._candidates = {each.id for each in verdict.candidates}
        return members, seen

    def _take_turn(self, reservation: decide.Reservation) -> None:
        """Raises _NotNow, ApiError."""
        begun = time.monotonic()
        members, seen = self._pass_gate()
        if len(members) == 1:
            return
        ids, lead = [member.id for member in members], _LEAD + time.monotonic() - begun
        if reservation.covers(ids, time.monotonic()):
            self._hand_over(seen)
            seen = self._look(members)
            if not self._heir(seen) and reservation.covers(ids, time.monotonic()):
                return
        wait = decide.until_turn(common_clock(self._client, members, self.down), self._own.id, ids)
        if wait > lead:
            time.sleep(wait - lead)
            self._check()
            again, seen = self._pass_gate()
            if again != members:
                raise _NotNow("the members have changed", is_busy=True)
        self._hand_over(seen)
        for _ in attempts(lead + 1, 0.2):
            asked = time.monotonic()
            clock = common_clock(self._client, members, self.down)
            if not (wait := decide.until_turn(clock, self._own.id, ids)):
                break
        if wait or self._heir(self._look(members)):
            raise _NotNow("it has missed its turn", is_busy=True)
        if not decide.is_in_time(clock, time.monotonic() - asked):
            raise _NotNow("the members answer too slowly for its turn", is_busy=True)

    def _hand_over(self, seen: Sequence[Activity]) -> None:
        if heir := self._heir(seen):
            hand_over(self._session, self._own.client_url, heir.id)
            say(f"{self._instance.name}: {heir.name} took over as leader")

    def _heir(self, seen: Sequence[Activity]) -> Activity | None:
        """Who must take over the leadership from this member, if anybody."""
        leads = any(each.is_leader and each.id == self._own.id for each in seen)
        return decide.successor(seen, self._candidates) if leads else None
