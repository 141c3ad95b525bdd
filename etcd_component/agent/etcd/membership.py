"""Membership changes, which etcd rejects for some seconds after another change or a restart."""

from __future__ import annotations

import contextlib
import time
from typing import TYPE_CHECKING, Any

from etcd_component.advice.text import Text
from etcd_component.agent.decide.peer_reports import FORMED
from etcd_component.etcd_api.errors import (
    AnswerTimeout,
    ApiError,
    LearnerBusy,
    NotFound,
    UnhealthyCluster,
    is_transient,
)
from etcd_component.shared.diagnosis.symptom import CauseScope, SymptomRefusal
from etcd_component.shared.io.output import current_activity, doing, progress, refuse, refusing
from etcd_component.shared.members import moving

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from etcd_component.agent.etcd.session import Session
    from etcd_component.agent.runtime.instance import Instance
    from etcd_component.etcd_api.members import Member

_PAUSE = 0.2
_SHORTEST, _LONGEST = 1.0, 10.0
"""The shortest and the longest timeout for a response, in seconds.

Raft drops a change that arrives while another one is in progress, and etcd never answers the
dropped request. It is sent again after the timeout.
"""


def change(
    session: Session,
    instance: Instance,
    seconds: float,
    method: str,
    body: Mapping[str, Any],
    before: Callable[[], None] = lambda: None,
) -> None:
    """Request a membership change: `method` is add, promote, remove or update.

    `before` is called before each request.

    Retries for up to `seconds` while etcd rejects changes, and reports why. Raises ApiError with
    etcd's last error, or Refusal with the names of unreachable voters if they are the cause.
    """
    task, announced, begun = current_activity(), "", time.monotonic()
    # Give a removal a short timeout. Several members may request theirs at once, and etcd never
    # answers a request that Raft has dropped.
    patience = _SHORTEST if method == "remove" else _LONGEST
    while True:
        before()
        try:
            session.call(f"cluster/member/{method}", body, seconds=patience)
        except ApiError as error:
            waited = time.monotonic() - begun
            if waited >= seconds or not _may_retry(method, error):
                raise
            if isinstance(error, UnhealthyCluster) and waited >= session.waits.distrust:
                # etcd rejects changes for some seconds after a member has connected. If the error
                # lasts longer, look for voters that are down.
                refuse_if_voters_absent(session, instance, error)
            if isinstance(error, AnswerTimeout):
                patience = min(patience * 2, _LONGEST)
            if is_transient(error):
                # The member that got the request may itself be leaving, so choose an endpoint
                # again.
                session.choose_again()
                doing(task)
            elif str(error) != announced and not isinstance(error, NotFound):
                announced = str(error)
                progress(f"{instance.name}: waiting; etcd reports: {announced}")
        else:
            return
        time.sleep(_PAUSE)


def update(session: Session, instance: Instance, member: Member, seconds: float) -> None:
    """Set a member's peer URL to that of `member`. Raises Refusal, and ApiError like `change`."""
    if member.is_learner:
        urls = [session.endpoint, *(each.peer_url for each in session.members())]
        answers = filter(None, map(session.client.versions_or_none, urls))
        if found := moving.learner_objection(member.name, [each.server for each in answers]):
            refuse(Text("{problem}. Fix: {fix}", problem=found.problem, fix=found.fix))
    body = {"ID": str(member.id), "peerURLs": [member.peer_url]}
    change(session, instance, seconds, "update", body)


def remove(session: Session, instance: Instance, member: Member, seconds: float = 0) -> None:
    """Remove a member. It counts as removed if it is no longer in the cluster.

    Retries for `seconds`, or for `waits.remove` if 0. Raises Refusal.
    """
    body = {"ID": str(member.id)}
    with refusing(ApiError, f"member remove {member.label} failed"), contextlib.suppress(NotFound):
        change(session, instance, seconds or session.waits.remove, "remove", body)


def refuse_if_voters_absent(session: Session, instance: Instance, error: ApiError) -> None:
    """Raise Refusal if the peer ports of any voters do not answer, and name those voters."""
    absent = [
        f"{member.name or '-'} at {member.peer_url}"
        for member in session.members()
        if member.is_voter and session.client.probe(member.peer_url).kind != FORMED
    ]
    if absent:
        raise SymptomRefusal(
            Text(
                "{name}: etcd rejects membership changes: {error}. These voters do not answer:"
                " {absent}",
                name=instance.name,
                error=error,
                absent=", ".join(absent),
            ),
            Text(
                "Start them, or declare them lost with {etcd_lost}, and run `pulumi up` again. No"
                " changes were made"
            ),
            scope=CauseScope.NETWORK,
        )


def _may_retry(method: str, error: ApiError) -> bool:
    # etcd derives a member's ID from its URL and the current second, and never reuses a removed ID.
    # So adding a member again within that second fails with "not found", and a retry gets a new ID.
    is_same_second = method == "add" and isinstance(error, NotFound)
    is_temporary = isinstance(error, (LearnerBusy, UnhealthyCluster))
    return is_same_second or is_temporary or is_transient(error)
