"""Command `access`: create root and its role, and enable authentication."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_component.advice.text import Text
from etcd_component.agent.decide.access import removed_by_update
from etcd_component.agent.etcd.session import Session
from etcd_component.agent.member.checks import split_brain
from etcd_component.agent.runtime import node_state
from etcd_component.agent.runtime.instance import Instance
from etcd_component.agent.system.waits import attempts
from etcd_component.etcd_api.errors import (
    AlreadyExists,
    ApiError,
    NoLogin,
    NotFound,
    Unreachable,
    is_transient,
)
from etcd_component.shared.access.names import Names
from etcd_component.shared.diagnosis.symptom import SymptomRefusal
from etcd_component.shared.io import files
from etcd_component.shared.io.output import doing, refuse, say
from etcd_component.shared.machine.paths import Paths
from etcd_component.shared.members.peer import parse_peers
from etcd_component.shared.operations import table
from etcd_component.shared.operations.operations import Operation
from etcd_component.shared.protocol.sections import split_sections

if TYPE_CHECKING:
    from etcd_component.agent.rbac.options import AccessOptions
    from etcd_component.agent.runtime.frame import Run


def run(run: Run[AccessOptions]) -> None:
    """Create root or change its password, and enable authentication. Raises Refusal.

    With --auth-off, authentication is left as it is.
    """
    instance, session = Instance.load(run.paths), Session.from_run(run)
    doing(f"setting up access at {instance.client_url}")
    split_brain.require_one_running(instance, "root's login is not changed")
    _await_login(session, instance)
    if not session.token:
        state = node_state.read(instance.paths)
        if state.was_adopted:
            # Recreate root: another tool may have created it without a password, and etcd never
            # accepts a password for such a user. Root's login would then fail only once
            # authentication is on, when it is too late.
            session.call_with_retries("auth/user/delete", {"name": "root"}, NotFound)
        _make_root(session, enable=not run.options.auth_off)
        if run.options.auth_off:
            say(Text("root created; authentication stays off until {etcd_auth} is true"))
            return
        _await_login(session, instance)
        if not session.token:
            refuse(
                "authentication is still disabled after `auth enable`; see the journal of"
                f" {instance.paths.unit}"
            )
        say("root created, authentication enabled")
    elif session.login != session.credentials.desired:
        _change_password(run.options, instance, session)
    else:
        say("authentication is enabled, root's password is up to date")
    _prove(session)


def list_users_and_roles(session: Session) -> Names:
    """Return the users and roles in etcd. Raises Refusal."""
    users = session.call_with_retries("auth/user/list", {}) or {}
    roles = session.call_with_retries("auth/role/list", {}) or {}
    return Names(tuple(users.get("users") or ()), tuple(roles.get("roles") or ()))


def names_of_last_update(paths: Paths) -> Names:
    """Return the users and roles that the last update declared."""
    declared = split_sections(files.read_text(paths.desired_access))
    users, roles = (tuple(declared.get(kind, "").split("\n")) for kind in ("users", "roles"))
    return Names(tuple(filter(None, users)), tuple(filter(None, roles)))


def _await_login(session: Session, instance: Instance) -> None:
    failure = ""
    for _ in attempts(session.waits.access):
        try:
            session.log_in(instance.client_url)
        except ApiError as error:  # noqa: PERF203
            failure = str(error)
        else:
            return
    raise SymptomRefusal(
        f"login as root failed at {instance.client_url}: {failure}",
        "Check the quorum with `etcd-node status` on the nodes",
    )


def _make_root(session: Session, *, enable: bool = True) -> None:
    root = session.credentials.desired
    existed = session.call_with_retries("auth/user/add", root, AlreadyExists) is None
    session.call_with_retries("auth/role/add", {"name": "root"}, AlreadyExists)
    session.call_with_retries("auth/user/grant", {"user": "root", "role": "root"})
    # An interrupted run may have created root with an older password, so set the password again. Do
    # this only after the grant, because of a bug in etcd 3.5 (`bucketBuffer.Range`): a member may
    # keep reading the second write of root's record after a later write, and would then skip the
    # next change of a user.
    if existed:
        session.call_with_retries("auth/user/changepw", root)
    if enable:
        session.call_with_retries("auth/enable", {})


# Changing root's password in the middle of an update is safe. The steps before this one log in with
# the previous password. If the update is interrupted here, the next one tries both passwords, and
# so can finish the change.
def _change_password(options: AccessOptions, instance: Instance, session: Session) -> None:
    members = session.members()
    declared = [instance.name, *(peer.name for peer in parse_peers(options.peers))]
    going = removed_by_update(
        members,
        declared,
        list_users_and_roles(session),
        Names(options.users, options.roles),
        names_of_last_update(instance.paths),
    )
    if any(member.name and member.name not in declared for member in members):
        decision = table.decide_in_one_update(Operation.PASSWORD_ROTATION, Operation.SHRINK)
    else:
        decision = table.decide_in_one_update(Operation.REMOVE_ACCESS, Operation.PASSWORD_ROTATION)
    if going and decision.is_refused:
        refuse(
            decision.append_rule(
                Text(
                    "root's password was not changed: this update would also remove {going}, which"
                    " needs the previous password. Restore the deleted {line}, and make the two"
                    " changes in separate updates",
                    going=", ".join(going),
                )
            )
        )
    session.call_with_retries("auth/user/changepw", session.credentials.desired)
    _await_login(session, instance)
    if session.login != session.credentials.desired:
        refuse(
            "etcd accepted root's new password but still accepts the previous one; run `pulumi up`"
            " again"
        )
    say("root's password was changed; the previous one is rejected")


def _prove(session: Session) -> None:
    """Verify that etcd rejects a request without a login. Raises Refusal."""
    answer = "keys can be read without a login"
    for more in attempts(session.waits.access):
        try:
            session.client.connection(session.endpoint).call("kv/range", {"key": "AA=="})
        except NoLogin:
            return
        except ApiError as error:
            if more and is_transient(error):
                continue
            if isinstance(error, Unreachable):
                refuse(f"etcd does not answer: {error}")
            answer = str(error)
        break
    refuse(f"etcd answers a request without a login, so authentication is disabled: {answer}")
