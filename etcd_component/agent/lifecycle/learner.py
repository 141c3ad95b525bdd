"""A joining learner: its progress, and its promotion to a voter."""

from __future__ import annotations

import contextlib
import math
import time
from typing import TYPE_CHECKING

from etcd_component.agent.decide import admission
from etcd_component.agent.etcd import membership
from etcd_component.agent.lifecycle import bootstrap
from etcd_component.agent.system import systemd
from etcd_component.agent.system.waits import attempts
from etcd_component.etcd_api.errors import ApiError, NotALearner
from etcd_component.shared.io import files
from etcd_component.shared.io.output import doing, progress, refuse, refusing
from etcd_component.shared.operations.verdict import Refuse
from etcd_component.shared.values.sizes import MIB

if TYPE_CHECKING:
    from etcd_component.agent.etcd.client import EtcdClient
    from etcd_component.agent.etcd.session import Session
    from etcd_component.agent.runtime.frame import Run
    from etcd_component.agent.runtime.instance import Instance
    from etcd_component.agent.runtime.options import JoinOptions

_INTERVAL = 3.0
"""Seconds between two progress messages."""
_OVERLOOKED = 0.6
"""Seconds that a new member has to become ready after it received its snapshot."""
_ANNOUNCED = 0.1
"""The same, once it has applied the snapshot and lists itself as started."""
_READY = 0.9
"""The share of the leader's log that a learner needs before etcd promotes it."""
_PAUSE = 0.05
_APPLIED = "etcd_server_proposals_applied_total"


class LearnerWatcher:
    """Reports the progress of a joining member, and restarts it if it is stuck.

    A member that gets its first data as a snapshot never sees the response to its own announcement,
    and retries after seven seconds. In an idle cluster with more than 5000 entries it retries
    forever, because it considers itself far behind. After a restart it is ready at once.
    """

    def __init__(self, instance: Instance, client: EtcdClient, session: Session | None) -> None:
        """`session` is None for a member that resumes an interrupted join: it has no login."""
        self._instance = instance
        self._client = client
        self._session = session
        self._next_report = _INTERVAL
        self._wake_at = math.inf
        self._is_woken = False

    def check(self, waited: float) -> bool:
        """Called repeatedly while the member starts. Returns whether it reported the progress."""
        reported = False
        if self._session is not None and waited >= self._next_report:
            self._next_report, reported = waited + _INTERVAL, True
            self._report(self._session)
        self._wake_if_stuck()
        return reported

    def _wake_if_stuck(self) -> None:
        if self._is_woken or not any((self._instance.data / "member" / "snap").glob("*.snap")):
            return
        now = time.monotonic()
        if now >= self._wake_at:
            self._is_woken = True
            # etcd may have become ready since the caller looked.
            if systemd.show(self._instance.paths.unit).is_starting:
                systemd.restart_without_waiting(self._instance.paths.unit)
            return
        listed = self._client.members_or_none(self._instance.peer_url, _OVERLOOKED)
        own = self._instance.own_among(listed or ())
        patience = _ANNOUNCED if own is not None and own.started else _OVERLOOKED
        self._wake_at = min(self._wake_at, now + patience)

    def _report(self, session: Session) -> None:
        try:
            size = session.status().size
        except ApiError:
            size = 0
        here = sum(map(files.size_of, files.walk(self._instance.data / "member" / "snap")))
        progress(
            f"{self._instance.name}: has {here // MIB} of {size // MIB} MiB of the cluster's data"
        )


def must_be_promoted(run: Run[JoinOptions], instance: Instance, client: EtcdClient) -> bool:
    """Whether a running member should vote and may not yet. Raises Refusal for the opposite."""
    role = bootstrap.role(instance, client)
    decision = admission.decide_role(instance.name, role, wants_learner=run.options.learner)
    if isinstance(decision, Refuse):
        refuse(decision.reason)
    return decision is admission.RoleChange.PROMOTE


def promote(instance: Instance, session: Session) -> None:
    """Wait until a learner has caught up, and promote it. Only the leader can do it.

    The session must be open at a voter. Raises Refusal.
    """
    members = session.members()
    own = instance.own_among(members)
    if own is None:
        refuse(f"{session.endpoint} does not list {instance.name} as a member")
    session.switch_to_leader(members)
    doing(f"waiting to be promoted to a voter by {session.endpoint}")
    _await_entries(instance, session)
    problem = f"{instance.name} joined as a learner, but its promotion failed"
    with refusing(ApiError, problem), contextlib.suppress(NotALearner):
        membership.change(session, instance, session.waits.promote, "promote", {"ID": str(own.id)})
    _await_own_view(instance, session)


def _await_own_view(instance: Instance, session: Session) -> None:
    """Wait until the member itself knows that it is a voter, a moment after the leader."""
    for _ in attempts(session.waits.members, _PAUSE):
        own = instance.own_among(session.client.members_or_none(instance.peer_url) or ())
        if own is not None and own.is_voter:
            return


def _await_entries(instance: Instance, session: Session) -> None:
    """Wait until the learner has caught up; if its progress is unknown, etcd decides."""
    shown = time.monotonic()
    for more in attempts(session.waits.promote):
        applied = session.client.metric(instance.client_url, _APPLIED)
        try:
            behind = entries_behind(session.status().index, applied)
        except ApiError:
            return
        if not behind or not more:
            return
        if time.monotonic() - shown >= _INTERVAL:
            shown = time.monotonic()
            progress(f"{instance.name}: {behind} entries behind the leader")


def entries_behind(index: int, applied: float | None) -> int:
    """The entries that a learner lacks; 0 if it can be promoted or `applied` is unknown."""
    if applied is None or applied >= index * _READY:
        return 0
    return int(index - applied)
