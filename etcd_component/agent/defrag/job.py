"""Defragmenting the local member, and disarming NOSPACE. The caller holds the node's locks.

A defragmentation pauses the member. So it first waits for a healthy cluster (the gate), and takes
the cluster-wide lock that lets only one member pause at a time (the turn).
"""

from __future__ import annotations

import time
from contextlib import suppress
from dataclasses import replace
from typing import TYPE_CHECKING

from etcd_component.advice import codes
from etcd_component.agent.decide import conflicts
from etcd_component.agent.defrag import at_start, kubernetes, usage
from etcd_component.agent.defrag.waiting import Postponed, Waiting
from etcd_component.agent.etcd import observe
from etcd_component.agent.member.checks import next_start
from etcd_component.agent.member.data import space
from etcd_component.agent.member.turns import defrag_wait, leader_zone
from etcd_component.agent.member.turns.restart_lock import Turn
from etcd_component.agent.runtime import node_state
from etcd_component.agent.system import host
from etcd_component.agent.system.waits import attempts
from etcd_component.etcd_api.errors import ApiError, ConnectionLost, ConnectionRefused, EtcdError
from etcd_component.etcd_api.versions import defragments_unsafely
from etcd_component.shared.io import files
from etcd_component.shared.io.output import doing, refuse, refusing, say, warn
from etcd_component.shared.io.parallel import for_each
from etcd_component.shared.members.gate import alarm_fault
from etcd_component.shared.observation.member import ObservedMember
from etcd_component.shared.operations.operations import Operation
from etcd_component.shared.space import defrag as decide
from etcd_component.shared.values.sizes import MIB, format_size

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from etcd_component.agent.decide.node_state import NodeState
    from etcd_component.agent.defrag.record import DefragRecord
    from etcd_component.agent.etcd.session import Session
    from etcd_component.agent.runtime.instance import Instance
    from etcd_component.etcd_api.members import Member

_SECONDS = 3000
"""The timeout of a compaction or a defragmentation."""


class DefragJob:
    """The compaction, defragmentation and disarming that one command does on the local member."""

    def __init__(self, instance: Instance, session: Session, record: DefragRecord) -> None:
        """Read the member list, without logging in. Raises Refusal if etcd is down."""
        self.instance, self.session, self.record = instance, session, record
        self.client = session.client
        advice = "`etcd-cluster status` shows the fix"
        with refusing(ApiError, f"{instance.name} does not answer", advice):
            self.members = self.client.members(instance.peer_url)
        own = instance.find_own_entry(self.members)
        if own is None or not own.started:
            refuse(
                codes.Coded(
                    "defrag-of-non-member",
                    "{name} is not a running member of its cluster. {advice}",
                    name=instance.name,
                    advice=advice,
                )
            )
        self.own = own

    def observe_own(self) -> ObservedMember:
        """Observe this member's metrics. Raises Refusal if it does not answer."""
        seen = observe.metrics(self.client, self.own)
        if seen.error:
            refuse(f"{seen.name} does not answer: {seen.error}. `etcd-cluster status` shows why")
        return seen

    def observe_all(self) -> list[ObservedMember]:
        """Observe the metrics of all members."""
        return observe.metrics_of_all(self.client, self.members)

    def await_voters(self) -> list[ObservedMember]:
        """Observe all members until enough voters take part, and return the last observation.

        It gives up after the time that an election or a restart would take.
        """
        for _ in attempts(self.session.waits.gate / 4):
            if not decide.objection(seen := self.observe_all()):
                break
        return seen

    def log_in(self) -> None:
        """Choose an endpoint and log in, unless that is done already. Raises Refusal."""
        if not self.session.endpoint:
            # etcd may still be defragmenting for a run that was killed.
            defrag_wait.await_defragmentation(self.client, [self.own], self.session.waits.busy)
            self.session.choose_near(self.instance)

    def disarm(self) -> str:
        """Disarm NOSPACE if all members have room. Return why it stays raised, or "".

        Raises ApiError, Refusal.
        """
        return space.disarm(self.session, self.observe_all)

    def explain_fullness(self, own: ObservedMember) -> str:
        """Return why this member stays full after its defragmentation, and what to do."""
        quotas = [space.desired_quota(self.instance), *(each.quota for each in self.observe_all())]
        return decide.explain_missed_quota(own, max(quotas)) or usage.explain(
            self.instance.real, own
        )

    def defragment(
        self,
        revision: int,
        patience: float,
        check: Callable[[], None] = lambda: None,
        *,
        by_restart: bool = False,
    ) -> None:
        """Compact up to `revision` unless that is 0, and defragment. Raises Refusal, ApiError.

        `by_restart` is for clients that keep sending requests to a paused member, as Kubernetes
        does. For the other arguments, see `Waiting`.
        """
        self._require_no_other_work(node_state.read(self.instance.paths))
        waiting = Waiting(self.instance, self.session, self.own, check)
        waiting.await_gate(patience)
        compacted = self.observe_own().compacted
        if revision > compacted:
            self._load_into_memory([each for each in self.members if each.id not in waiting.down])
            waiting.await_gate(patience)
        # If no compaction is requested, repeat the last one. That drops no further history, but
        # waits until etcd has freed the pages of that compaction.
        if (revision := revision or compacted) > 0:
            self._compact(revision)
        before = self.observe_own()
        state = node_state.read(self.instance.paths)
        needs_restart = self._needs_restart(state, is_preferred=by_restart)
        if needs_restart and before.size < MIB:
            say(f"{before.name}: it has nothing to reclaim")
            return
        self._require_space(before)
        self._load_into_memory([self.own])
        if needs_restart:
            next_start.require_none(self.instance, next_start.find_obstacles(self.instance))
        with Turn(self.instance, patience) as turn:
            waiting.await_turn(patience, turn)
            turn.confirm()
            self._run(before, needs_restart=needs_restart)

    def _needs_restart(self, state: NodeState, *, is_preferred: bool) -> bool:
        """Return whether to defragment by a restart instead of a request.

        etcd refuses the request to a learner. In some releases, a snapshot that arrives during the
        request corrupts the data; a starting member receives none, and neither does the only voter.
        Otherwise a restart is only used where it is preferred and safe.
        """
        if self.own.is_learner:
            return True
        if sum(each.is_voter for each in self.members) == 1:
            return False
        if defragments_unsafely(self.client.versions(self.own.client_url).server):
            return True
        is_preferred = is_preferred or kubernetes.uses_cluster(self.session, self.own.client_url)
        if is_preferred and not at_start.changes_nothing_else(self.instance.paths, state):
            warn(
                f"{self.own.name} is defragmented without a restart, because its files or its"
                " address have changed since its start. Requests to it wait meanwhile"
            )
            return False
        # Restart only if nothing would keep the member from starting again. Otherwise use the
        # request, which frees the space too.
        return is_preferred and not next_start.find_obstacles(self.instance)

    def _require_no_other_work(self, state: NodeState) -> None:
        name = self.instance.name
        denial = f"{name} is not defragmented"
        if reason := conflicts.objection(state, Operation.DEFRAG, denial):
            raise Postponed(reason)
        if fault := alarm_fault(self.session.alarms()):
            refuse(
                f"{name} is not defragmented: " + fault + ". `etcd-cluster status` shows the fix"
            )

    def _load_into_memory(self, members: Sequence[Member]) -> None:
        """Have the voters among `members` read their databases into memory while they serve.

        A compaction and a defragmentation read all pages, and block writes meanwhile. A compaction
        does so on all members at once. If the pages had to come from the disk, the pause could
        outlast Patroni's lease. Raises ApiError.
        """
        doing("reading the database into memory")

        def load(member: Member) -> None:
            # Ignore a member that an update is restarting. Its start reads the database too, and
            # the health check that follows waits for that member.
            with suppress(ConnectionRefused, ConnectionLost):
                self.session.call("maintenance/hash", {}, member.client_url, _SECONDS)

        for_each(load, [member for member in members if member.is_voter])

    def _compact(self, revision: int) -> None:
        """Compact, and wait until this member has freed the pages, whoever began the compaction."""
        doing("compacting the history")
        body = {"revision": str(revision), "physical": True}
        url = self.own.client_url if self.own.is_voter else ""
        try:
            self.session.call("kv/compaction", body, url, _SECONDS)
        except EtcdError as error:
            if "has been compacted" not in str(error):
                raise
        else:
            say(f"the history before revision {revision} is dropped")

    def _require_space(self, own: ObservedMember) -> None:
        """Raise Refusal if the disk lacks room for the new file, since a full disk stops etcd.

        The estimate is the smallest size in use among the up-to-date members, because a member that
        is already defragmented shows the new size best.
        """
        sizes = [each.in_use for each in self.observe_all() if each.revision >= own.revision]
        needed = min([own.in_use, *sizes]) * 11 // 10
        host.require_space(f"the defragmentation of {own.name}", self.instance.real, needed)

    def _run(self, before: ObservedMember, *, needs_restart: bool) -> None:
        """Defragment, record the result, and wait until the member has caught up.

        The record is not saved beforehand, because the turn could expire during a slow write.
        """
        record, begun = self.record, time.monotonic()
        record.last = decide.Attempt(int(time.time()), before.compacted, 0, record.last.futile + 1)
        doing(f"defragmenting {before.name}")
        try:
            if needs_restart:
                at_start.restart(self.instance, self.client, _SECONDS)
            else:
                self._request()
            seconds, size = time.monotonic() - begun, self.observe_own().size
            futile = record.last.futile if decide.is_futile(before, size) else 0
            record.last = replace(record.last, size=size, futile=futile)
            record.finished, record.seconds = int(time.time()), round(seconds, 3)
            record.reclaimed, record.advice, record.yielded = max(before.size - size, 0), "", 0
        finally:
            # Flush the directory, because many releases of etcd do not after they rename the new
            # file. After a power cut, etcd could otherwise find the former file, which lacks all
            # later writes.
            files.synchronize(self.instance.real / "member" / "snap")
            record.save(self.instance.paths)
        how = "restarted and defragmented" if needs_restart else "defragmented"
        say(
            f"{before.name}: {how} in {seconds:.1f} s, from {format_size(before.size)} to"
            f" {format_size(size)}; {format_size(record.reclaimed)} reclaimed"
        )
        doing("waiting until the member has caught up")
        for _ in attempts(self.session.waits.settle):
            if self.client.takes_part(self.own.client_url):
                break
        leader_zone.take_back(self.instance, self.session)

    def _request(self) -> None:
        # Use a new connection. If a kept one breaks, the request is sent again, which would
        # defragment the member twice.
        self.client.connection(self.own.client_url).close()
        advice = "Its data is intact. Run `etcd-cluster defrag` when all members are healthy"
        with refusing(ApiError, f"the defragmentation of {self.own.name} failed", advice):
            self.session.call("maintenance/defragment", {}, self.own.client_url, _SECONDS)
