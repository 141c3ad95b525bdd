"""A joining learner: its progress, and its promotion to a voter.

Patroni fails if it picks a learner of etcd 3.6 or later. So such a learner is hidden: it advertises
a URL to which Patroni cannot connect (`etcd_api.hidden_urls`) until just before its promotion.
"""

from __future__ import annotations

import contextlib
import math
import time
from typing import TYPE_CHECKING

from etcd_component.advice.text import Text
from etcd_component.agent.decide import admission
from etcd_component.agent.etcd import membership
from etcd_component.agent.lifecycle import bootstrap, peer_port
from etcd_component.agent.member.installation import client_url, software
from etcd_component.agent.member.process import readiness
from etcd_component.agent.system import systemd
from etcd_component.agent.system.waits import attempts
from etcd_component.etcd_api import hidden_urls
from etcd_component.etcd_api.errors import ApiError, NotALearner
from etcd_component.shared.io import files
from etcd_component.shared.io.output import Refusal, complain, doing, progress, refuse, refusing
from etcd_component.shared.io.parallel import for_each
from etcd_component.shared.members.configuration import hides_client_url
from etcd_component.shared.operations.verdict import RefuseVerdict
from etcd_component.shared.values.sizes import MIB

if TYPE_CHECKING:
    from collections.abc import Sequence

    from etcd_component.agent.decide.node_state import NodeState
    from etcd_component.agent.etcd.client import EtcdClient
    from etcd_component.agent.etcd.session import Session
    from etcd_component.agent.runtime.frame import Run
    from etcd_component.agent.runtime.instance import Instance
    from etcd_component.agent.runtime.options import JoinOptions
    from etcd_component.etcd_api.members import Member

_INTERVAL = 3.0
"""Seconds between two progress messages."""
_OVERLOOKED = 0.6
"""Seconds from a new member's receipt of its snapshot until it is restarted as stuck."""
_ANNOUNCED = 0.1
"""The shorter wait that replaces `_OVERLOOKED` once the member lists itself as started."""
_READY = 0.9
"""The share of the leader's log that a learner needs before etcd promotes it."""
_VISIBLE = 30.0
"""The longest time to retry a promotion, in seconds. Patroni can see the learner meanwhile."""
_PAUSE = 0.05
_APPLIED = "etcd_server_proposals_applied_total"


class LearnerWatcher:
    """Reports the progress of a joining member, and restarts it if it is stuck.

    A member that gets its first data as a snapshot never sees the response to its own announcement,
    and retries after seven seconds. In an idle cluster with more than 5000 entries it retries
    forever, because it considers itself far behind. After a restart it is ready at once.
    """

    def __init__(self, instance: Instance, client: EtcdClient, session: Session | None) -> None:
        """Create a watcher. `session` is None if an interrupted join resumes without a login."""
        self._instance = instance
        self._client = client
        self._session = session
        self._next_report = _INTERVAL
        self._wake_at = math.inf
        self._is_woken = False

    def check(self, waited: float) -> bool:
        """Report progress when due, and restart a stuck member. Return whether it reported.

        It is called repeatedly while the member starts.
        """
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
            # Restart etcd only if it is still starting: it may have become ready since the caller's
            # last check.
            if systemd.show(self._instance.paths.unit).is_starting:
                systemd.restart_without_waiting(self._instance.paths.unit)
            return
        listed = self._client.members_or_none(self._instance.peer_url, _OVERLOOKED)
        own = self._instance.find_own_entry(listed or ())
        patience = _ANNOUNCED if own is not None and own.started else _OVERLOOKED
        self._wake_at = min(self._wake_at, now + patience)

    def _report(self, session: Session) -> None:
        here = sum(map(files.size_of, files.walk(self._instance.data / "member" / "snap")))
        try:
            size = session.status().size
            # etcd allocates its file in advance, so the file may be larger than the data.
            amount = f"{min(here, size) // MIB} of {size // MIB}"
        except ApiError:
            amount = f"{here // MIB}"
        progress(f"{self._instance.name}: has {amount} MiB of the cluster's data")


def must_be_promoted(run: Run[JoinOptions], instance: Instance, client: EtcdClient) -> bool:
    """Return whether a running member should be a voter, but is not known to be one.

    Raises Refusal if a voter is declared as a learner.
    """
    role = bootstrap.query_role(instance, client)
    decision = admission.decide_role(instance.name, role, wants_learner=run.options.learner)
    if isinstance(decision, RefuseVerdict):
        refuse(decision.reason)
    return decision is admission.RoleChange.PROMOTE


def hide_until_promotion(run: Run[JoinOptions], instance: Instance, version: str) -> None:
    """Hide a joining member from Patroni, if the `version` with which it starts requires that.

    The configuration of a permanent learner already says whether it is hidden.
    """
    if not run.options.learner and hidden_urls.must_hide(version):
        client_url.hide(instance.paths)


def end_hiding_before_rollout(instance: Instance, state: NodeState, client: EtcdClient) -> None:
    """Let the restart load the URL that the settings name, unless Patroni could be stuck on it."""
    paths = instance.paths
    if state.has_hiding_marker and (
        hides_client_url(files.read_text(paths.settings))
        or not _must_hide(instance)
        or bootstrap.query_role(instance, client) == admission.VOTER
    ):
        client_url.end_hiding(paths)


def _must_hide(instance: Instance) -> bool:
    return hidden_urls.must_hide(software.linked_version(instance.paths))


def promote(run: Run[JoinOptions], instance: Instance, session: Session) -> Instance:
    """Wait until a learner has caught up, restart it with its real client URL, and promote it.

    The restart comes first, because after the promotion it would stop a voter. If anything fails,
    the learner is hidden again. The session must be open at a voter.

    Returns the instance, whose peer port the restart may have changed. Raises Refusal.
    """
    client, members = session.client, session.members()
    own = instance.find_own_entry(members)
    if own is None:
        refuse(f"{session.endpoint} does not list {instance.name} as a member")
    if own.is_voter:
        return instance
    try:
        session.switch_to_leader(members)
        doing(f"waiting to be promoted to a voter by {session.endpoint}")
        _await_entries(instance, session, own.client_url or instance.client_url)
        client_url.reveal_until_boot(instance.paths)
        seen = _find_own_entry(instance, client) or own
        # Restart it only if it is still a learner. Somebody may have promoted it during the wait,
        # and a voter must not restart without a health check of the cluster.
        if seen.is_learner and (seen.is_hidden or not seen.started):
            peer_port.announce(instance, session)
            readiness.restart_member(run, instance, client)
            instance = peer_port.finish_change(instance, session)
        _request_promotion(instance, session, own.id)
    except BaseException:
        # Hide the learner again after any failure, including the run's time limit and a signal that
        # ends the run.
        _hide_again(instance, client, members)
        raise
    client_url.end_hiding(instance.paths)
    _await_own_view(instance, session)
    return instance


def _find_own_entry(instance: Instance, client: EtcdClient) -> Member | None:
    """Return the member's entry in its own member list; None if it does not answer."""
    return instance.find_own_entry(client.members_or_none(instance.peer_url) or ())


def _request_promotion(instance: Instance, session: Session, member_id: int) -> None:
    doing(f"being promoted to a voter by {session.endpoint}")
    seconds = min(session.waits.promote, _VISIBLE)
    problem = f"{instance.name} joined as a learner, but its promotion failed"
    with refusing(ApiError, problem), contextlib.suppress(NotALearner):
        membership.change(session, instance, seconds, "promote", {"ID": str(member_id)})


def _is_listed_as_voter(instance: Instance, client: EtcdClient, members: Sequence[Member]) -> bool:
    """Return whether any voter among `members` lists the instance as a voter now."""
    urls = [each.peer_url for each in members if each.is_voter]
    entries = (
        instance.find_own_entry(each or ()) for each in for_each(client.members_or_none, urls)
    )
    return any(entry and entry.is_voter for entry in entries)


def _hide_again(instance: Instance, client: EtcdClient, members: Sequence[Member]) -> None:
    """Hide a learner whose promotion has failed, and restart it if Patroni could pick it.

    The promotion may have succeeded although its answer was lost. The member is then a voter, so it
    is left running with its real URL. The other voters are asked too, because they may learn of the
    promotion before the member does.
    """
    paths, seen = instance.paths, _find_own_entry(instance, client)
    try:
        if (
            not _must_hide(instance)
            or (seen and seen.is_voter)
            or _is_listed_as_voter(instance, client, members)
        ):
            client_url.end_hiding(paths)
            return
        client_url.hide(paths)
        unit = systemd.show(paths.unit)
        # Restart etcd if it advertises the real URL, or is still starting and may yet do so.
        if unit.is_starting or (unit.is_active and not (seen and seen.is_hidden)):
            systemd.restart_without_waiting(paths.unit)
    except (Refusal, OSError) as error:
        # Only print this error, so that it does not replace the more important error of the
        # promotion.
        problem = "{name} could not be hidden from Patroni again: {error}"
        complain(Text(problem, name=instance.name, error=error))


def _await_own_view(instance: Instance, session: Session) -> None:
    """Wait until the member itself knows that it is a voter, a moment after the leader."""
    for _ in attempts(session.waits.members, _PAUSE):
        own = _find_own_entry(instance, session.client)
        if own is not None and own.is_voter:
            return


def _await_entries(instance: Instance, session: Session, url: str) -> None:
    """Wait until the learner that serves at `url` has caught up. Raises Refusal if it does not.

    If the progress is unknown, this returns at once, and etcd judges the promotion itself.
    """
    shown = time.monotonic()
    for more in attempts(session.waits.promote):
        applied = session.client.metric(url, _APPLIED)
        try:
            behind = entries_behind(session.status().index, applied)
        except ApiError:
            return
        if not behind:
            return
        if not more:
            refuse(
                f"{instance.name} joined as a learner, but is still {behind} entries behind the"
                " leader; run `pulumi up` again, which promotes it once it has caught up"
            )
        if time.monotonic() - shown >= _INTERVAL:
            shown = time.monotonic()
            progress(f"{instance.name}: {behind} entries behind the leader")


def entries_behind(index: int, applied: float | None) -> int:
    """Return how many entries a learner lacks; 0 if it can be promoted or `applied` is None."""
    if applied is None or applied >= index * _READY:
        return 0
    return int(index - applied)
