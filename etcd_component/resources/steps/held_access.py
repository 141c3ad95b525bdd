"""The requests to the members during a credential rotation, after the update's steps.

During a rotation, a hold keeps a client's former logins and certificates valid. While its password
changes, the client logs in as a temporary (interim) user.

Each method blocks, is idempotent, and may raise InspectionError.
"""

import json
from collections.abc import Mapping, Sequence
from dataclasses import asdict

from etcd_component.model import Instance
from etcd_component.plan.types import ClusterPlan
from etcd_component.remote_agent import calls
from etcd_component.remote_agent.calls import Agent, CallAnswer, CallError
from etcd_component.resources.steps.root_password import login_line
from etcd_component.shared.access.hold import Hold
from etcd_component.shared.access.names import Names, excluding
from etcd_component.shared.io.parallel import for_each
from etcd_component.ssh.errors import InspectionError


class PartlyReleasedError(InspectionError):
    """A hold has ended only in part.

    The previous logins are invalid, but a member may still accept the previous certificates.
    """


class HeldAccess:
    """The held logins and certificates of a cluster.

    Each `passwords` argument maps user names to their new passwords.
    """

    def __init__(self, plan: ClusterPlan, owner: str, logins: str) -> None:
        """Store the stack's ID `owner`, and root's `logins` in the format that the agent reads."""
        self._cluster, self._owner, self._logins = plan.cluster, owner, logins

    def outdated(self, passwords: Mapping[str, str]) -> set[str]:
        """Return the users that lack their new password, or all users if authentication is off."""
        if not passwords:
            return set()
        return {*self._call_any_voter("outdated-logins", passwords).document["outdated"]}

    def admit_interim(self, passwords: Mapping[str, str]) -> dict[str, str]:
        """Give each user an interim user, and return their names by user.

        An interim user has its user's roles and new password.
        """
        if not passwords:
            return {}
        return {**self._call_any_voter("interim-users", passwords).document["interim"]}

    def set_passwords(self, passwords: Mapping[str, str]) -> None:
        """Set the new passwords, which invalidates the previous ones. The interim users stay."""
        if passwords:
            self._call_any_voter("retire", passwords)

    def release(self, ended: Hold, passwords: Mapping[str, str]) -> None:
        """End the part `ended` of the hold, and apply the changes that it has deferred.

        Users and roles that are declared again stay. If one member fails, the others still revoke
        the certificates.
        """
        cluster = self._cluster
        if ended.users or ended.roles:
            users = excluding(ended.users, (each.name for each in cluster.all_users))
            roles = excluding(ended.roles, (each.name for each in cluster.all_roles))
            named = {"--interim": ended.users, "--user": users, "--role": roles}
            flags = [word for flag in named for name in named[flag] for word in (flag, name)]
            due = {name: passwords[name] for name in ended.users if name in passwords}
            self._call_any_voter("retire", due, flags)

        def fault(member: Instance) -> CallError | None:
            try:
                self._call(
                    Agent.from_instance(member, self._owner), ["release"], json.dumps(asdict(ended))
                )
            except CallError as error:
                return error
            return None

        if ended and (errors := [*filter(None, for_each(fault, cluster.present))]):
            raise PartlyReleasedError(calls.summary(errors))

    def remove(self, names: Names) -> CallAnswer | None:
        """Delete these users and roles, and return the node's answer; None if there are none."""
        named = {"--user": names.users, "--role": names.roles}
        flags = [word for flag in named for name in named[flag] for word in (flag, name)]
        return self._call_any_voter("retire", {}, flags) if names else None

    def _call_any_voter(
        self, command: str, passwords: Mapping[str, str], flags: Sequence[str] = ()
    ) -> CallAnswer:
        off = [] if self._cluster.settings.requires_login else ["--auth-off"]
        stdin = self._logins + "".join(login_line(*each) for each in passwords.items())
        voters = (Agent.from_instance(each, self._owner) for each in self._cluster.voters)
        return calls.first_answer(voters, lambda at: self._call(at, [command, *off, *flags], stdin))

    def _call(self, agent: Agent, words: Sequence[str], stdin: str) -> CallAnswer:
        if any(each.is_absent and each.name == agent.name for each in self._cluster.instances):
            raise CallError(agent, "this update leaves it out")
        return agent.call(*words, stdin=stdin)
