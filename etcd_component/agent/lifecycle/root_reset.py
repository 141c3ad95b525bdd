"""Setting root's password to the stack's value, for an adopted cluster whose password was lost.

If the etcd user of the scheduled backups or defragmentations can log in, it sets the password.
Otherwise the member is restarted privately, so that only this program can use it as root.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_component.agent.adopt import installed
from etcd_component.agent.member.checks import next_start
from etcd_component.agent.member.process import private_start, readiness
from etcd_component.agent.member.turns.gate import await_others, await_reconnection
from etcd_component.agent.member.turns.restart_lock import Turn
from etcd_component.agent.system import systemd
from etcd_component.agent.system.waits import attempts
from etcd_component.etcd_api.errors import ApiError, PermissionDenied, WrongPassword
from etcd_component.shared.io.output import Refusal, doing, refuse, refusing, say

if TYPE_CHECKING:
    from collections.abc import Mapping

    from etcd_component.agent.etcd.session import Session
    from etcd_component.agent.runtime.frame import Run
    from etcd_component.agent.runtime.instance import Instance
    from etcd_component.agent.runtime.options import PeerOptions

_PAUSE = 0.1
_CHANGE = "auth/user/changepw"
_AGAIN = "Run `pulumi up` again"


def ensure(run: Run[PeerOptions], instance: Instance, session: Session) -> None:
    """Make etcd accept the password on standard input, at a running voter. Raises Refusal."""
    root = session.credentials.desired
    # Wait until the member is ready, because after an interrupted reset it may still be starting.
    readiness.start_member(run, instance, session.client, run.waits.start)
    if _log_in(instance, session, root) is not None:
        return
    logins = installed.timer_logins(instance.paths)
    if login := next((each for each in logins if _set_password_as(each, instance, session)), None):
        how = f"by the user {login['name']}, without a restart"
    else:
        _set_with_restart(run, instance, session)
        how = "with a restart of this member"
    if _log_in(instance, session, root) is None:
        refuse(f"{instance.name}: etcd rejects root's password after it was reset. {_AGAIN}")
    say(f"{instance.name}: root's password was reset {how}")


def _log_in(instance: Instance, session: Session, login: Mapping[str, str]) -> str | None:
    """Log in and return the token. Raises Refusal.

    The result is None for a wrong password, and empty while authentication is off.
    """
    doing(f"logging in as {login['name']}")
    for _ in attempts(session.waits.login):
        try:
            return session.client.connection(instance.client_url).log_in(login)
        except WrongPassword:  # noqa: PERF203
            return None
        except ApiError as error:
            failure = error
    raise Refusal(f"{instance.name} answers no login: {failure}. {_AGAIN}")


def _set_password_as(login: Mapping[str, str], instance: Instance, session: Session) -> bool:
    """Set root's password as the user `login`, and return whether that worked. Raises Refusal."""
    root, token = session.credentials.desired, _log_in(instance, session, login)
    if not token:
        return False
    with refusing(ApiError, f"{instance.name}: root's password was not reset", _AGAIN):
        try:
            session.client.connection(instance.client_url).call(_CHANGE, root, token)
        except PermissionDenied:
            return False
    return True


def _set_with_restart(run: Run[PeerOptions], instance: Instance, session: Session) -> None:
    next_start.require_none(instance, next_start.find_obstacles(instance))
    with Turn(instance, run.waits.busy) as turn:
        await_others(run, instance, session.client, turn, "restarted to reset root's password")
        doing("resetting root's password")
        turn.confirm()
        with private_start.serve(instance, run.waits.start + run.waits.access) as member:
            failure = _set_password_at(member, session.credentials.desired, run.waits.start)
        readiness.start_member(run, instance, session.client, run.waits.start)
        await_reconnection(run, instance, session.client)
    if failure:
        refuse(
            f"{instance.name} serves again, but root's password was not reset: {failure}. {_AGAIN}",
            systemd.journal_tail(member.unit),
        )


def _set_password_at(
    member: private_start.PrivateMember, root: Mapping[str, str], seconds: float
) -> str:
    """Set root's password at the privately started member. Return why that failed, or ""."""
    failure = ""
    for _ in attempts(seconds, _PAUSE):
        try:
            member.connection.call(_CHANGE, root, member.token)
        except ApiError as error:
            failure = str(error) or type(error).__name__
        else:
            return ""
        state = systemd.show(member.unit)
        if not (state.has_job or state.main_pid):
            return readiness.STOPPED
    return failure
