"""Command `defrag-if-due`: defragment the member if the configured rule says that it is due.

A systemd timer runs the command every minute (`schedule.py`).
"""

from __future__ import annotations

import contextlib
import json
import time
from typing import TYPE_CHECKING

from etcd_component.advice.remedy import UP, Edit, EditKind, Remedy
from etcd_component.advice.text import Text
from etcd_component.agent.defrag import at_start
from etcd_component.agent.defrag.job import DefragJob
from etcd_component.agent.defrag.record import DefragRecord
from etcd_component.agent.defrag.waiting import FIX, Postponed
from etcd_component.agent.etcd import observe
from etcd_component.agent.etcd.client import EtcdClient
from etcd_component.agent.etcd.session import Credentials, Session
from etcd_component.agent.member.data import space
from etcd_component.agent.member.process import start
from etcd_component.agent.runtime import node_state
from etcd_component.agent.runtime.instance import Instance
from etcd_component.agent.system import locking, systemd
from etcd_component.etcd_api.errors import ApiError, WrongPassword
from etcd_component.etcd_api.quorum import can_spare_one
from etcd_component.shared.io.output import (
    Refusal,
    current_activity,
    refuse,
    render_for_reader,
    say,
)
from etcd_component.shared.machine.node_services import DEFRAG
from etcd_component.shared.protocol.defrag_settings import DefragSettings, minute_of_day
from etcd_component.shared.space import defrag as decide

if TYPE_CHECKING:
    from etcd_component.agent.runtime.frame import Run
    from etcd_component.shared.space.defrag import DefragSituation, Rule


def run(run: Run) -> None:
    """Defragment the member if that is due, and record the outcome. Raises Refusal."""
    paths = run.paths
    # Wait a while for the backup lock, because the backup timer starts at the same moment as this
    # one. Then go on without the lock: a failing backup is repeated without a pause, and would
    # block this command for good. Without the lock, NOSPACE can still be disarmed, but a
    # defragmentation is postponed.
    backs_up = not _acquire(run, locking.BACKUP.format(cluster=paths.cluster), run.waits.gate)
    if not _acquire(run, paths.cluster, 1):
        say("postponed: an update or a defragmentation runs on this machine")
        return
    record = DefragRecord.load(paths)
    failures, record.failures = record.failures, 0
    try:
        _apply(run, record, backs_up=backs_up)
        record.error = ""
    except (Refusal, ApiError) as error:
        record.failures, record.error = failures + 1, render_for_reader(str(error))
        if not isinstance(error, Postponed):
            raise
        say(record.error)
    except BaseException:
        record.failures = failures + 1
        unit = DEFRAG.unit(paths)
        record.error = f"the timer failed while {current_activity()}: `journalctl -u {unit}`"
        raise
    finally:
        record.checked = int(time.time())
        record.save(paths)


def _acquire(run: Run, lock: str, seconds: float) -> bool:
    """Take a lock within `seconds`, and return whether that succeeded."""
    try:
        locking.hold(run.program.directory, lock, run.program.name, seconds)
    except Refusal:
        return False
    return True


def _apply(run: Run, record: DefragRecord, *, backs_up: bool) -> None:
    paths = run.paths
    instance, settings = Instance.load(paths), DefragSettings.load(paths)
    at_start.clean_up(paths)
    if not systemd.is_active(paths.unit):
        say(f"{instance.name}: etcd does not run")
        return
    credentials = Credentials(json.dumps({"name": "root"}))
    credentials.root = [dict(settings.login)]
    job = DefragJob(instance, Session(EtcdClient(paths.pki), credentials, run.waits), record)
    situation = _observe(job, settings.rule)
    if situation.has_alarm:
        _log_in(job)
        job.disarm()
        situation = _observe(job, settings.rule)
    if decide.is_due(settings.rule, situation):
        if backs_up:
            raise Postponed(f"{instance.name} is not defragmented during a backup on its machine")
        _defragment(job, settings, situation)
    elif record.last.holds_back(situation.now) and not record.last.size:
        raise Postponed(record.error or f"the last defragmentation of {instance.name} failed")
    else:
        say(f"{instance.name}: no defragmentation is due")
    if situation.has_alarm and job.disarm() and not decide.is_safe(own := job.observe_own()):
        record.advice = record.advice or render_for_reader(job.explain_fullness(own))
        refuse(f"the alarm NOSPACE stays raised: {record.advice}")
    record.advice = ""


def _observe(job: DefragJob, rule: Rule) -> DefragSituation:
    """Observe without a login, which would cost every member a password check each minute."""
    has_alarm, now = space.has_alarm(job.client, job.own.client_url), time.time()
    return decide.DefragSituation(
        job.observe_own(),
        has_alarm=has_alarm,
        stops_quorum=job.own.is_voter and not can_spare_one(sum(e.is_voter for e in job.members)),
        minute=minute_of_day(rule.time_zone, now),
        now=now,
        last=job.record.last,
    )


def _log_in(job: DefragJob) -> None:
    """Log in as the timer's user. Raises Refusal.

    The session's own refusal is about root's password, so it is replaced with one about this user.
    """
    try:
        job.log_in()
    except Refusal:
        login = job.session.credentials.desired
        voter = next(member for member in job.members if member.is_voter)
        try:
            job.client.connection(voter.client_url).call("auth/authenticate", login)
        except WrongPassword:
            refuse(
                Text(
                    "etcd rejects the password of the user {user}. {fix}",
                    user=login["name"],
                    fix=Remedy(
                        "Raise {repair} on all {hosts} and run {up}",
                        repair=Edit("etcd_repair", EditKind.RAISE),
                        up=UP,
                    ),
                )
            )
        except ApiError as error:
            refuse(
                Text(
                    "the user {user} cannot log in: {error}. {fix}",
                    user=login["name"],
                    error=error,
                    fix=FIX,
                )
            )
        job.log_in()


def _defragment(job: DefragJob, settings: DefragSettings, situation: DefragSituation) -> None:
    name, waits, rule = job.instance.name, job.session.waits, settings.rule

    def check() -> None:
        if decide.is_updating(_observe_update(job), waits.quiet, has_alarm=situation.has_alarm):
            raise Postponed(f"{name} is not defragmented during an update, or just after a restart")
        minute = minute_of_day(rule.time_zone, time.time())
        if not (situation.has_alarm or decide.is_in_window(rule.window, minute)):
            raise Postponed(f"the window ended before {name} got the restart lock")

    check()
    # Refuse at once if too few voters take part. Waiting for a healthy cluster instead would keep
    # the node's locks taken for as long as a voter is down.
    if reason := decide.objection(members := job.await_voters()):
        refuse(f"{name} is not defragmented: " + reason)
    if decide.lets_followers_go_first(rule, situation, members, job.record.yielded):
        job.record.yielded += 1
        say(f"{name}: the leader lets its followers go first")
        return
    _log_in(job)
    revision = situation.own.revision if decide.should_compact(rule, situation.own) else 0
    # Wait only briefly: this run holds the node's locks, and the timer soon runs again.
    job.defragment(revision, waits.gate, check, by_restart=settings.by_restart)


def _observe_update(job: DefragJob) -> decide.Update:
    paths, ages, quotas = job.instance.paths, [], set()
    for member, seen in zip(job.members, job.observe_all()):
        if not seen.error:
            quotas.add(seen.quota)
            with contextlib.suppress(ApiError):
                ages.append(abs(observe.clock_of(job.client, member) - seen.started))
    started_with = node_state.started_with(paths).rstrip()
    return decide.Update(
        files_age=node_state.files_age(paths),
        start_age=min(ages, default=float("inf")),
        restart_is_pending=started_with != start.start_inputs(paths),
        changes_quota=bool(quotas - {space.desired_quota(job.instance)}),
    )
