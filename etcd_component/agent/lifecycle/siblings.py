"""Telling the joins of one update that the learner ahead of them has failed.

Pulumi runs the joins in parallel, and does not stop a running step when another one fails. etcd
accepts one learner at a time, so the others would wait for a promotion that nobody works on. The
steps therefore send signals through the voters' counters (`etcd.flags`, `decide.join_signals`).
"""

from __future__ import annotations

import contextlib
import math
import threading
import time
from typing import TYPE_CHECKING

from etcd_component.advice.codes import Coded
from etcd_component.agent.decide.admission import is_unmanaged
from etcd_component.agent.decide.join_signals import FAILED, WORKING, Signals, sender_at
from etcd_component.agent.etcd import flags
from etcd_component.agent.etcd.client import EtcdClient
from etcd_component.agent.system.waits import attempts
from etcd_component.etcd_api.errors import ApiError
from etcd_component.etcd_api.members import voter_urls
from etcd_component.shared.io import parallel
from etcd_component.shared.io.output import OnlyWaited, Refusal
from etcd_component.shared.members.peer import parse_peers

if TYPE_CHECKING:
    from collections.abc import Sequence

    from typing_extensions import Self

    from etcd_component.agent.decide.join_signals import Counts
    from etcd_component.agent.runtime.frame import Run
    from etcd_component.agent.runtime.instance import Instance
    from etcd_component.agent.runtime.options import JoinOptions
    from etcd_component.etcd_api.members import Member

_PREFIX = "etcd-node-join"
_INTERVAL = 1.0
"""Seconds between two signals, and between two readings."""


class Siblings:
    """A context manager around a join, which exchanges signals with the other joins."""

    def __init__(self, run: Run[JoinOptions], instance: Instance) -> None:
        """Prepare the exchange without sending requests."""
        self._run, self._instance = run, instance
        self._signals, self._next_reading = Signals(), -math.inf
        # The signals are sent beside the caller's requests, so they need their own connections.
        self._client = EtcdClient(instance.paths.pki)
        self._members: tuple[Member, ...] = ()
        self._has_first_counts = False
        self._ended = threading.Event()
        self._sender = threading.Thread(target=self._signal_periodically, daemon=True)

    def __enter__(self) -> Self:
        # No join waits for the promotion of a declared learner, or of a founder that bootstraps.
        # After a restore or for a rejoin, a founder joins as a learner too.
        options = self._run.options
        is_founder = any(self._instance.peer_url == e.url for e in parse_peers(options.founders))
        bootstraps = is_founder and not (options.restored or options.rejoin)
        if not (options.learner or bootstraps):
            self._sender.start()
        return self

    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        self._ended.set()
        # A run that a signal or its time limit ends must not wait. The others notice its silence.
        if self._sender.ident is None or not (kind is None or issubclass(kind, Exception)):
            return
        self._sender.join()
        if kind is not None and self._is_learner():
            # Repeat the signal, because a step that has only just begun takes the first counts
            # that it reads for those of an earlier update.
            for _more in attempts(self._run.waits.failed_join, _INTERVAL):
                self._send(FAILED)

    def refuse_if_failed(
        self, client: EtcdClient, members: Sequence[Member], learners: Sequence[Member]
    ) -> None:
        """Raise Refusal if the step of one of the `learners` has failed during this run."""
        now = time.monotonic()
        if now < self._next_reading:
            return
        readings = _read_counts(client, members)
        self._next_reading = time.monotonic() + _INTERVAL
        for voter, counts in readings.items():
            self._signals.note(voter, counts, time.monotonic())
        # Silence proves nothing while this run reaches no voter.
        if readings and (failed := self._signals.find_failed(learners, now)):
            peers = self._instance.known_peers(self._run.options.peers)
            raise OnlyWaited(
                Coded(
                    "other-join-failed",
                    "{name} has not joined, because the join of {learner} has failed, and etcd"
                    " accepts no further learner. Fix the error of {learner}, and run `pulumi up`"
                    " again",
                    name=self._instance.name,
                    learner=next((e.name for e in peers if failed.is_at([e.url])), failed.label),
                )
            )

    def timeout_error(self, reason: str, learners: Sequence[Member]) -> Refusal:
        """Return the error for a wait that has run out.

        It is this node's own error only if the learners may not be joining at all: an unmanaged
        one, or a declared one that blocks a rejoin. The plan admits no other join beside that.
        """
        options = self._run.options
        may_stay = options.rejoin or any(is_unmanaged(each, options.peers) for each in learners)
        is_own = may_stay and not self._signals.has_heard_from(learners)
        return Refusal(reason) if is_own else OnlyWaited(reason)

    def exchange(self) -> None:
        """Signal that this step works on its learner, or read the counts for a later wait."""
        if self._is_learner():
            self._send(WORKING)
        elif not self._has_first_counts:
            # Read them early, because another join may fail before this one begins to wait.
            for voter, counts in _read_counts(self._client, self._members).items():
                self._signals.start_from(voter, counts)
                self._has_first_counts = True

    def _signal_periodically(self) -> None:
        while not self._ended.wait(_INTERVAL):
            self.exchange()

    def _is_learner(self) -> bool:
        """Ask the peers for the member list. If none answers, go by the previous list."""
        urls = [peer.url for peer in self._instance.known_peers(self._run.options.peers)]
        for members in filter(None, parallel.for_each(self._client.members_or_none, urls)):
            self._members = members
            if self._is_listed_as_learner():
                break
        return self._is_listed_as_learner()

    def _is_listed_as_learner(self) -> bool:
        own = self._instance.find_own_entry(self._members)
        return own is not None and own.is_learner

    def _send(self, signal: str) -> None:
        def send(url: str) -> None:
            with contextlib.suppress(ApiError):
                sender = sender_at(self._instance.peer_url)
                flags.increment(self._client, url, _PREFIX, sender, signal)

        parallel.for_each(send, voter_urls(self._members))


def _read_counts(client: EtcdClient, members: Sequence[Member]) -> dict[str, Counts]:
    """Return the counts on each voter that answers, by its client URL."""

    def read(url: str) -> tuple[str, Counts] | None:
        with contextlib.suppress(ApiError):
            return url, flags.read_counters(client, url, _PREFIX)
        return None

    return dict(filter(None, parallel.for_each(read, voter_urls(members))))
