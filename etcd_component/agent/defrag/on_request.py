"""`space`, `defrag` and `disarm`: the steps of `etcd-cluster defrag` on a node."""

from __future__ import annotations

import contextlib
from typing import TYPE_CHECKING

from etcd_component.advice.text import Text
from etcd_component.agent.defrag import at_start, waiting
from etcd_component.agent.defrag.job import DefragJob
from etcd_component.agent.defrag.record import DefragRecord
from etcd_component.agent.etcd.session import Session
from etcd_component.agent.member.data import space as member_space
from etcd_component.agent.runtime.instance import Instance
from etcd_component.etcd_api.errors import ApiError
from etcd_component.shared.io.output import print_json, refuse, warn
from etcd_component.shared.protocol.space import encode_member
from etcd_component.shared.space import defrag

if TYPE_CHECKING:
    from etcd_component.agent.runtime.frame import Run
    from etcd_component.agent.runtime.options import DefragOptions


def _job(run: Run) -> DefragJob:
    return DefragJob(Instance.load(run.paths), Session.from_run(run), DefragRecord.load(run.paths))


def space(run: Run) -> None:
    """Print the activity of all members, their peer URLs and NOSPACE as JSON."""
    job = _job(run)
    seen = job.await_voters()
    urls = [member.peer_url for member in job.members]
    has_alarm = False
    with contextlib.suppress(ApiError):
        has_alarm = member_space.has_alarm(job.client, job.own.client_url)
    members = [encode_member(each) for each in seen]
    print_json({"space": members, "peer_urls": urls, "has_alarm": has_alarm})


def defragment(run: Run[DefragOptions]) -> None:
    """Defragment this member even if that is not due, then print like `space`. Raises Refusal."""
    at_start.clean_up(run.paths)
    job = _job(run)
    job.log_in()
    # Try to disarm NOSPACE before the defragmentation too. If `etcd_quota` was raised, writes can
    # then resume without waiting until all members are defragmented.
    job.disarm()
    job.defragment(run.options.compact_to, run.waits.busy, by_restart=run.options.by_restart)
    job.disarm()
    space(run)


def disarm(run: Run) -> None:
    """Disarm NOSPACE, or raise Refusal with what keeps it raised. Warns of a tight quota."""
    job = _job(run)
    job.log_in()
    reason, own = job.disarm(), job.observe_own()
    # The file counts as full only if little of it can be reclaimed. Otherwise its defragmentation
    # has failed, and that failure was reported already.
    is_full = defrag.is_full(own) and own.free < defrag.worthwhile_bytes(own)
    if reason and is_full and not defrag.is_safe(own):
        refuse("the alarm NOSPACE stays raised: " + job.explain_fullness(own))
    if reason:
        refuse(
            Text("the alarm NOSPACE stays raised: {reason}. {fix}", reason=reason, fix=waiting.FIX)
        )
    if is_full:
        warn(job.explain_fullness(own))
