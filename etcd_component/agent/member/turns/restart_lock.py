"""The cluster-wide lock that lets only one member stop or pause at a time, called the turn.

A run of the agent takes the lock by raising a flag with its name on a majority of the voters
(`agent.etcd.flags`), and releases it by lowering the flags. A flag expires unless it is renewed.
Another run with an active flag is a rival. `decide.turn` has the rule for who gets the lock.
"""

from __future__ import annotations

import contextlib
import os
import threading
import time
from typing import TYPE_CHECKING, TypeVar

from etcd_component.advice import codes
from etcd_component.agent.decide.turn import VALIDITY, Rivals
from etcd_component.agent.etcd import flags
from etcd_component.agent.etcd.client import EtcdClient
from etcd_component.agent.system.waits import attempts
from etcd_component.etcd_api.errors import ApiError
from etcd_component.etcd_api.quorum import quorum
from etcd_component.shared.io import parallel
from etcd_component.shared.io.output import Refusal, current_activity, doing, progress, refuse, warn

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Sequence

    from typing_extensions import Self

    from etcd_component.agent.decide.turn import FlagsReading
    from etcd_component.agent.runtime.instance import Instance
    from etcd_component.etcd_api.members import Member

_T = TypeVar("_T")
_RENEWAL = 2.0
"""Seconds between two renewals."""
_PAUSE = 0.1
_LOOKS = 5
"""How often `Turn.look` tries to take the turn for a healthy cluster before it gives up."""


class Occupied(Refusal):
    """Another run still held the turn when the wait timed out."""


class Turn:
    """A context manager in which the local member may stop, once `look` has allowed it.

    The block ends when the member serves again. The caller also holds the node's local lock file,
    so a flag with this member's name can only be a leftover of a run that has ended.
    """

    def __init__(self, instance: Instance, patience: float, holder: str = "") -> None:
        """Prepare the lock without sending requests. `patience` is the timeout of `take`.

        A run that does not hold the node's lock must pass a name of its own as `holder`.
        """
        self._instance, self._patience = instance, patience
        self._holder = holder or instance.name
        # The renewals run beside the caller's requests, so they need their own connections.
        self._client = EtcdClient(instance.paths.pki)
        self._rivals = Rivals(self._holder)
        self._urls: list[str] = []
        self._majority = 0
        self._flagged: set[str] = set()
        self._valid_until: float | None = None
        self._ended = threading.Event()
        self._renewer: threading.Thread | None = None

    def __enter__(self) -> Self:
        return self

    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        if kind is None or issubclass(kind, Exception):
            self.release()
        else:
            # A signal has interrupted the agent, perhaps just after it requested a stop, while the
            # member still looks healthy. Releasing the turn could let a second member stop, so only
            # end the renewals and let the flags expire.
            self._ended.set()

    @property
    def is_held(self) -> bool:
        """Whether this run has held the turn without a gap since it took it."""
        return self._valid_until is not None and time.monotonic() < self._valid_until

    def take(self) -> None:
        """Wait for the turn and take it. Raises Occupied.

        If no majority of the voters answers, return without the turn. The caller's health check
        then reports those voters.
        """
        if self.is_held:
            return
        self.release()
        name, activity, told = self._instance.name, current_activity(), set()
        for _ in attempts(self._patience, _PAUSE):
            if not (rival := self._take_if_free()):
                doing(activity)
                return
            if rival not in told:
                doing(f"waiting for {rival} to release the restart lock")
                progress(f"{name}: waiting, because {rival} holds the restart lock")
                told.add(rival)
            # Add random jitter, so that two runs that have seen each other's flags do not retry
            # together.
            time.sleep(os.urandom(1)[0] / 1000)
        raise Occupied(
            f"{name} has to wait, because {rival} still holds the restart lock, which lets only"
            " one member restart or defragment at a time. Run this again later"
        )

    def look(self, observe: Callable[[], _T], allows: Callable[[_T], bool]) -> _T:
        """Call `observe` and return its result, holding the turn if the result `allows` the stop.

        A result that allows the stop is returned only if it was observed during the turn; otherwise
        the turn is taken and `observe` is called again. Any other result releases the turn, so that
        a repair can take it while this run waits for a healthy cluster. Raises Refusal.
        """
        for _ in range(_LOOKS):
            seen = observe()
            if not allows(seen):
                self.release()
                return seen
            if self.is_held:
                return seen
            self.take()
        raise Refusal(self._unconfirmed_message())

    def confirm(self) -> None:
        """Raise Refusal if the turn was taken and has expired. Call this just before the stop."""
        if self._valid_until is not None and not self.is_held:
            refuse(self._unconfirmed_message())

    def release(self) -> None:
        """Release the turn. A flag that cannot be lowered expires by itself."""
        self._ended.set()
        if self._renewer is not None:
            self._renewer.join()
        self._renewer = self._valid_until = None
        flagged, self._flagged = self._flagged, set()
        _ask_voters(lambda url: flags.lower(self._client, self._read(url), self._holder), flagged)

    def _unconfirmed_message(self) -> str:
        return codes.Coded(
            "turn-not-confirmed",
            "{name} keeps running: its restart lock was not confirmed by a majority of the voters"
            " in time. Check `etcd-cluster status`, and run this again",
            name=self._instance.name,
        )

    def _take_if_free(self) -> str:
        """Try once to take the turn. Return the name of another holder that blocks it, or ""."""
        members = self._members()
        if len(members) == 1:
            self._valid_until = float("inf")
            return ""
        voters = [member for member in members if member.is_voter]
        self._urls = [voter.client_url for voter in voters if voter.started]
        self._majority = quorum(len(voters) or 1)
        readings = _ask_voters(self._read, self._urls)
        if len(readings) < self._majority:
            return ""
        if rival := self._find_rival(readings):
            return rival
        begun = time.monotonic()
        readings = _ask_voters(self._raise_flag, readings)
        if (rival := self._find_rival(readings)) or not self._is_confirmed(readings):
            self.release()
            return rival
        self._hold(readings, begun)
        return ""

    def _hold(self, readings: Sequence[FlagsReading], begun: float) -> None:
        if sum(each.shows(self._holder) for each in readings) < self._majority:
            warn(
                f"{self._instance.name}: the voters' metrics do not show the restart lock, so only"
                " the health check keeps two members from stopping at once"
            )
        _ask_voters(self._lower_expired, readings)
        self._valid_until = begun + VALIDITY
        self._ended.clear()
        self._renewer = threading.Thread(target=self._renew_periodically, daemon=True)
        self._renewer.start()

    def _renew_periodically(self) -> None:
        while not self._ended.wait(_RENEWAL):
            self.renew()

    def renew(self) -> None:
        """Renew the flags, and raise them again on voters that have restarted.

        An expired turn stays expired, because another run may have held it meanwhile.
        """
        begun = time.monotonic()
        readings = _ask_voters(lambda url: self._raise_flag(self._read(url)), self._urls)
        if self.is_held and self._is_confirmed(readings):
            self._valid_until = begun + VALIDITY

    def _members(self) -> Sequence[Member]:
        urls = [*self._instance.peer_urls, *(peer.url for peer in self._instance.known_peers())]
        return next(filter(None, map(self._client.members_or_none, dict.fromkeys(urls))), ())

    def _read(self, url: str) -> FlagsReading:
        return flags.read(self._client, url)

    def _raise_flag(self, before: FlagsReading) -> FlagsReading:
        self._flagged.add(before.url)
        return flags.raise_or_renew(self._client, before, self._holder)

    def _lower_expired(self, reading: FlagsReading) -> None:
        """Lower the flags of all other holders, which the caller has found to be expired.

        Each run times the expiry itself, so every later run would wait for these flags again.
        """
        for holder in reading.flags.keys() - {self._holder}:
            flags.lower(self._client, reading, holder)

    def _find_rival(self, readings: Sequence[FlagsReading]) -> str:
        return min(
            (rival for each in readings for rival in self._rivals.find_active(each)), default=""
        )

    def _is_confirmed(self, readings: Sequence[FlagsReading]) -> bool:
        """Return whether a majority of the voters confirms this run's flag.

        A voter whose etcd keeps no flags counts as confirming. Otherwise a cluster of such voters
        could never be restarted.
        """
        agree = [each.shows(self._holder) or self._holder not in each.flags for each in readings]
        return sum(agree) >= self._majority


def _ask_voters(
    request: Callable[[_T], FlagsReading | None], voters: Iterable[_T]
) -> list[FlagsReading]:
    """Send a request to all voters at once. Returns the readings of those that answer."""

    def attempt(voter: _T) -> FlagsReading | None:
        with contextlib.suppress(ApiError):
            return request(voter)
        return None

    return [reading for reading in parallel.for_each(attempt, voters) if reading is not None]
